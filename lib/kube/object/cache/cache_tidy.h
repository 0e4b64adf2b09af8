/* For the owner of a cache, which gives back memory that is no longer needed. */
#ifndef KUBE_CACHE_TIDY_H
#define KUBE_CACHE_TIDY_H

#include "kube/object/cache/cache.h"

enum { KUBE_TIDY_MS = 5000 }; /* how often owners do that */

/* Drops events up to `revision` that every watch has read, until the window is small. They can be
 * prepended again. */
void kube_cache_age(struct kube_cache *c, uint64_t revision);

/* After kube_cache_age: compresses the old versions in the window, if no event is newer than
 * `revision` and every watch has read them all. True if it did, which takes milliseconds. */
bool kube_cache_compress(struct kube_cache *c, uint64_t revision);

/* True if it has a watch or a waiter. */
bool kube_cache_is_read(const struct kube_cache *c);

#endif
