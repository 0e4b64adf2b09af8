#include "kube/storage/registry/scan.h"

#include "base/alloc.h"
#include "base/buf.h"
#include "base/view.h"

enum {
    AHEAD = 4,
    TERMS_PER_OBJECT = 64, /* this many selector terms cost as much as one object */
};

/* Continues at a key below the filter's namespace. */
static int scan_seek(struct kube_scan *s, struct kvs_view start)
{
    BUF(key);

    if (s->filter->namespace.len > 0) {
        buf_append_view(&key, s->filter->namespace);
        buf_append_str(&key, "/");
    }
    buf_append_view(&key, start);
    s->at = kube_keymap_seek(s->objects, buf_view(&key));
    return key.failed ? KVS_E_NOMEM : 0;
}

int kube_scan_open(struct kube_scan *s,
                   struct kube_cache *cache,
                   const struct kube_filter *filter,
                   struct kvs_view start)
{
    struct kvs_view node = kube_filter_requires(filter, "spec.nodeName");

    *s = (struct kube_scan){.cache = cache,
                            .filter = filter,
                            .objects =
                                node.len > 0 ? kube_cache_of_node(cache, node) : &cache->objects,
                            .revision = cache->revision};
    s->at = kube_objects_seek(s->objects, filter->namespace);
    if (start.len == 0 && (filter->namespace.len > 0 || !cache->resource->namespaced)) {
        s->name = kube_filter_requires(filter, "metadata.name");
        start = s->name;
    }
    return start.len == 0 ? 0 : scan_seek(s, start);
}

void kube_scan_close(struct kube_scan *s)
{
    kube_snapshot_unref(s->snapshot);
    s->snapshot = NULL;
    s->ended = true;
}

/* Objects are scattered in memory, so the next ones are prefetched. */
static void scan_prefetch(const struct kube_scan *s)
{
    const struct kube_item *soon = kube_keymap_ahead(s->objects, &s->at, AHEAD);
    const struct kube_item *later = kube_keymap_ahead(s->objects, &s->at, 2 * AHEAD);

    if (later != NULL) {
        __builtin_prefetch(later);
        __builtin_prefetch(&later->json);
        __builtin_prefetch(&later->row);
    }
    if (soon != NULL) {
        __builtin_prefetch(soon->json.bytes);
        __builtin_prefetch(soon->proto.bytes);
        __builtin_prefetch(soon->row);
        __builtin_prefetch(soon->key.data);
    }
}

static size_t scan_cost(const struct kube_filter *f)
{
    size_t terms = (f->has_labels ? f->labels.count : 0) + (f->has_fields ? f->fields.count : 0);

    return 1 + terms / TERMS_PER_OBJECT;
}

struct kube_item *kube_scan_next(struct kube_scan *s, size_t *budget)
{
    size_t cost = scan_cost(s->filter);

    while (!s->ended && *budget > 0) {
        struct kube_item *item;

        scan_prefetch(s);
        item = kube_objects_next(s->objects, &s->at, s->filter->namespace);
        if (item == NULL || (s->name.len > 0 && !view_equal(item->name, s->name))) {
            s->ended = true;
            break;
        }
        *budget -= cost < *budget ? cost : *budget;
        s->cache->n_read++;
        if (kube_filter_matches(s->filter, item)) {
            return item;
        }
    }
    return NULL;
}

size_t kube_scan_left(const struct kube_scan *s)
{
    size_t left = s->ended ? 0 : kube_objects_left(s->objects, s->at, s->filter->namespace);

    return s->name.len > 0 && left > 1 ? 1 : left;
}

static struct kube_snapshot *scan_snapshot(const struct kube_scan *s)
{
    struct kube_snapshot *own;

    if (s->objects == &s->cache->objects) {
        return kube_cache_snapshot(s->cache);
    }
    own = kvs_calloc(1, sizeof *own);
    if (own == NULL ||
        (s->objects->count > 0 && kube_keymap_copy(s->objects, &own->objects) != 0)) {
        kvs_free(own);
        return NULL;
    }
    own->refs = 1;
    return own;
}

int kube_scan_hold(struct kube_scan *s)
{
    if (s->ended || s->snapshot != NULL) {
        return 0;
    }
    s->snapshot = scan_snapshot(s);
    if (s->snapshot == NULL) {
        return KVS_E_NOMEM;
    }
    s->objects = &s->snapshot->objects;
    return 0;
}
