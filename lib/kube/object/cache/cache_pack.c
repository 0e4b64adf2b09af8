#include "kube/object/cache/cache_pack.h"

#include "base/view.h"

enum {
    OBJECTS_MIN = 8, /* fewer do not pay for the packer */
    EVENTS_MIN = 200,
    SIBLINGS_MAX = 16,
    TRIES_MAX = 4,
};

struct search {
    struct kube_item *item;
    const struct kube_base *tried[TRIES_MAX];
    size_t n_tried;
};

static bool try_like(struct search *s, const struct kube_item *other)
{
    if (other == NULL || other->json.base == NULL || s->n_tried == TRIES_MAX) {
        return false;
    }
    for (size_t i = 0; i < s->n_tried; i++) {
        if (s->tried[i] == other->json.base) {
            return false;
        }
    }
    s->tried[s->n_tried++] = other->json.base;
    return kube_packed_pack(&s->item->json, other->json.base);
}

/* The names of a workload's pods differ only after the last hyphen. */
static bool try_siblings(struct search *s, const struct kube_cache *c)
{
    struct kvs_view key = s->item->key;
    const char *hyphen = memrchr(s->item->name.data, '-', s->item->name.len);
    struct kube_keymap_at at =
        kube_keymap_seek(&c->objects, hyphen == NULL ? key : view_between(key.data, hyphen + 1));

    for (int i = 0; i < SIBLINGS_MAX; i++) {
        if (try_like(s, kube_keymap_next(&c->objects, &at, NULL))) {
            return true;
        }
    }
    return false;
}

static bool is_worth_packing(const struct kube_cache *c)
{
    return c->resource->id == KUBE_RES_POD
               ? c->objects.count >= OBJECTS_MIN
               : kube_resource_is_event(c->resource) && c->objects.count >= EVENTS_MIN;
}

void cache_pack(struct kube_cache *c, struct kube_item *item, const struct kube_item *old)
{
    struct search s = {.item = item};

    if (!is_worth_packing(c) || item->json.len > KUBE_PACKED_MAX) {
        return;
    }
    if (!try_like(&s, old) && !try_like(&s, c->packed_last) && !try_siblings(&s, c)) {
        c->packer = c->packer != NULL ? c->packer : kube_packer_new();
        if (c->packer != NULL) {
            kube_packed_make_base(&item->json, c->packer);
        }
    }
    kube_item_unref(c->packed_last);
    c->packed_last = kube_item_ref(item);
}

void cache_pack_fini(struct kube_cache *c)
{
    kube_item_unref(c->packed_last);
    kube_packer_unref(c->packer);
}
