/* The catalog of custom resources as a cache of their definitions has it. Whoever keeps such a
 * cache keeps one of these beside it. One thread, the cache's. */
#ifndef KUBE_CACHE_DEFINITIONS_H
#define KUBE_CACHE_DEFINITIONS_H

#include "base/log.h"
#include "kube/object/cache/cache.h"
#include "kube/object/custom/custom.h"

struct kube_definitions_follow {
    struct kube_definitions *definitions;
    struct kube_cache *cache;
    struct log *log;
    struct kube_cache_watch watch;
    struct kube_cache_wait wait;
    bool is_watching;
};

/* Begins as soon as `cache` is loaded; borrows it and `log`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_definitions_follow_open(struct kube_definitions_follow *f,
                                              struct kube_cache *cache,
                                              struct log *log);

/* As the definitions are in the cache now. */
const struct kube_catalog *kube_definitions_follow_catalog(struct kube_definitions_follow *f);

/* Lets go of the cache; the resources stay. Twice is harmless. */
void kube_definitions_follow_stop(struct kube_definitions_follow *f);
/* After that: frees the resources. Harmless if it was not opened and is zeroed. */
void kube_definitions_follow_free(struct kube_definitions_follow *f);

#endif
