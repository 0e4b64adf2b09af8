/* An ordered map from byte keys to pointers: the objects of one resource in the order of their
 * storage keys, which is the order of lists. Sorted arrays of bounded size under a sorted index, so
 * that a scan touches memory in order and 100,000 objects cost about 40 bytes each.
 *
 * A map that counts its values can be copied for the price of its chunks: both share them, and
 * whoever changes one first takes a copy of it.
 *
 * Keys are borrowed: they live in the values. One thread at a time. */
#ifndef KUBE_KEYMAP_H
#define KUBE_KEYMAP_H

#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"
#include "kvstore/types.h"

struct kube_keymap_chunk;

struct kube_keymap_counting {
    void (*ref)(void *value);
    void (*unref)(void *value);
};

struct kube_keymap {
    const struct kube_keymap_counting *counting; /* NULL: the values are the owner's */
    struct kube_keymap_chunk **chunks;           /* none is empty */
    size_t n_chunks;
    size_t capacity;
    size_t count;
};

void kube_keymap_init(struct kube_keymap *m);
/* The map holds one reference of each value: put takes the caller's over, and gives back that of
 * the old value, as remove does. */
void kube_keymap_init_counting(struct kube_keymap *m, const struct kube_keymap_counting *counting);
/* Leaves it empty. Frees the map and the references that it counts, no other values. */
void kube_keymap_fini(struct kube_keymap *m);

/* What a counting map holds now; ended with fini. KVS_E_NOMEM. */
KVS_MUST_USE int kube_keymap_copy(const struct kube_keymap *m, struct kube_keymap *ret_copy);

/* Adds or replaces; `key` has to live as long as its entry: on replacement the old key is dropped
 * together with the old value, which comes back in `ret_old` (NULL if there was none).
 * KVS_E_NOMEM leaves the map as it was. */
KVS_MUST_USE int
kube_keymap_put(struct kube_keymap *m, struct kvs_view key, void *value, void **ret_old);

/* NULL if absent. */
void *kube_keymap_get(const struct kube_keymap *m, struct kvs_view key);
/* The value that was removed; NULL if absent. Of a map that has been copied, only after
 * kube_keymap_part. */
void *kube_keymap_remove(struct kube_keymap *m, struct kvs_view key);
/* `key` can be removed without a copy's noticing. KVS_E_NOMEM. */
KVS_MUST_USE int kube_keymap_part(struct kube_keymap *m, struct kvs_view key);

/* A place between entries. Any change of the map makes it invalid. */
struct kube_keymap_at {
    size_t chunk;
    size_t slot;
};

/* Before the first entry whose key is >= `key`. */
struct kube_keymap_at kube_keymap_seek(const struct kube_keymap *m, struct kvs_view key);
/* The next value, and its key if `ret_key` is not NULL; NULL at the end. */
void *
kube_keymap_next(const struct kube_keymap *m, struct kube_keymap_at *at, struct kvs_view *ret_key);

/* The value that `n` calls of next later would give; NULL if it is not at hand. */
void *kube_keymap_ahead(const struct kube_keymap *m, const struct kube_keymap_at *at, size_t n);

/* How many entries stand between two places; `from` is the earlier one. Looks at no entry. */
size_t kube_keymap_between(const struct kube_keymap *m,
                           struct kube_keymap_at from,
                           struct kube_keymap_at to);

/* Stops the process if an invariant is broken: order, bounds, count. For tests. */
void kube_keymap_check(const struct kube_keymap *m);

#endif
