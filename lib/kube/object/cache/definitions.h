/* The catalog of custom resources, kept in sync with a cache of their definitions. Each owner of
 * such a cache keeps one. Only on the cache's thread. */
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

/* Reflects the definitions that are in the cache now. */
const struct kube_catalog *kube_definitions_follow_catalog(struct kube_definitions_follow *f);

/* Releases the cache; the resources remain. May be called twice. */
void kube_definitions_follow_stop(struct kube_definitions_follow *f);
/* Frees the resources, after the stop. Harmless on a zeroed struct that was never opened. */
void kube_definitions_follow_free(struct kube_definitions_follow *f);

#endif
