#include "kube/object/cache/cache_pack.h"

#include "base/checksum.h"
#include "base/view.h"

enum {
    OBJECTS_MIN = 8, /* fewer do not pay for the packer */
    EVENTS_MIN = 200,
    SIBLINGS_MAX = 16,
    RELATIVES_MAX = 4, /* a pod that is new, bound, running or ending */
    TRIES_MAX = 6,
};

struct search {
    struct kube_item *item;
    const struct kube_base *tried[TRIES_MAX];
    size_t n_tried;
};

static bool try_base(struct search *s, struct kube_base *base)
{
    if (base == NULL || s->n_tried == TRIES_MAX) {
        return false;
    }
    for (size_t i = 0; i < s->n_tried; i++) {
        if (s->tried[i] == base) {
            return false;
        }
    }
    s->tried[s->n_tried++] = base;
    return kube_packed_pack(&s->item->json, base);
}

static bool try_like(struct search *s, const struct kube_item *other)
{
    return other != NULL && try_base(s, other->json.base);
}

static uint64_t mix(uint64_t sum, struct kvs_view text)
{
    return checksum64(text.len == 0 ? "" : text.data, text.len, sum);
}

/* A workload's pods have the same controller, or without one the same labels. 0: it has neither. */
static uint64_t family_of(const struct kube_item *item)
{
    uint64_t sum = 0;

    if (item->owner.uid.len > 0) {
        return mix(sum, item->owner.uid);
    }
    for (size_t i = 0; i < item->n_labels; i++) {
        sum = mix(mix(sum, item->labels[i].key), item->labels[i].value);
    }
    return item->n_labels == 0 ? 0 : mix(sum, item->namespace);
}

static bool try_family(struct search *s, const struct kube_cache *c, uint64_t family)
{
    struct kube_base *base = kube_packer_newest(c->packer, family);

    for (int i = 0; base != NULL && i < RELATIVES_MAX; i++, base = kube_base_older(base)) {
        if (try_base(s, base)) {
            return true;
        }
    }
    return false;
}

/* The events of a workload, and its pods of different revisions, are next to each other. */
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

/* For an object that is unlike its previous version. */
static void pack_anew(struct search *s, struct kube_cache *c)
{
    uint64_t family = family_of(s->item);

    if (try_family(s, c, family) || try_like(s, c->packed_last) || try_siblings(s, c)) {
        return;
    }
    c->packer = c->packer != NULL ? c->packer : kube_packer_new();
    if (c->packer != NULL) {
        kube_packed_make_base(&s->item->json, c->packer, family);
    }
}

void kube_cache_pack_ahead(const struct kube_cache *c, struct kube_item *item)
{
    const struct kube_item *old;

    if (is_worth_packing(c)) {
        old = kube_keymap_get(&c->objects, item->key);
        (void)kube_packed_pack_ahead(&item->json,
                                     old != NULL ? old->json.base
                                                 : kube_packer_newest(c->packer, family_of(item)));
    }
}

void cache_pack(struct kube_cache *c, struct kube_item *item, const struct kube_item *old)
{
    struct search s = {.item = item};

    if (!is_worth_packing(c) || item->json.len > KUBE_PACKED_MAX) {
        return;
    }
    if (item->json.base == NULL && !try_like(&s, old)) {
        pack_anew(&s, c);
    } else if (c->packed_last != NULL && c->packed_last->json.base == item->json.base) {
        kube_base_keep_index(item->json.base); /* for the rest of this workload's pods */
    }
    kube_item_unref(c->packed_last);
    c->packed_last = kube_item_ref(item);
}

void cache_pack_fini(struct kube_cache *c)
{
    kube_item_unref(c->packed_last);
    kube_packer_unref(c->packer);
}
