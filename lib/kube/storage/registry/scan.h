/* Iterates in order over the objects of a cache that match a filter, across any number of loop
 * turns. All are at the revision at which the scan began, and none is copied or reference-counted.
 *
 *     open, next ..., hold | next ..., hold | next ..., close        |: the cache may change
 *
 * Loop thread. */
#ifndef KUBE_SCAN_H
#define KUBE_SCAN_H

#include "kube/storage/registry/filter.h"

struct kube_scan {
    struct kube_cache *cache;
    const struct kube_filter *filter;
    const struct kube_keymap *objects; /* the cache's; once held, those of the snapshot */
    struct kube_snapshot *snapshot;
    struct kube_keymap_at at;
    struct kvs_view name; /* of the only object that can match; else empty */
    uint64_t revision;
    bool ended;
};

/* Borrows the cache and the filter. Begins at `start`, a key below the filter's namespace (empty:
 * the first). KVS_E_NOMEM. */
KVS_MUST_USE int kube_scan_open(struct kube_scan *s,
                                struct kube_cache *cache,
                                const struct kube_filter *filter,
                                struct kvs_view start);
/* May be called twice, or on a zeroed scan that was never opened. */
void kube_scan_close(struct kube_scan *s);

/* The next object, borrowed until the scan is closed (if it is held before the cache changes). Each
 * object that is examined takes at least 1 from `*budget`. NULL: the budget is used up, or the scan
 * has ended. */
struct kube_item *kube_scan_next(struct kube_scan *s, size_t *budget);

/* How many objects are left, whether they match or not. */
size_t kube_scan_left(const struct kube_scan *s);

/* Call it before the cache may change, to continue in a later turn. KVS_E_NOMEM. */
KVS_MUST_USE int kube_scan_hold(struct kube_scan *s);

#endif
