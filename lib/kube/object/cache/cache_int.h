/* Between cache.c, cache_cold.c and cache_index.c. */
#ifndef KUBE_CACHE_INT_H
#define KUBE_CACHE_INT_H

#include "kube/object/cache/cache.h"

enum {
    CACHE_AGED_EVENTS = 100,    /* stay however old they are, as in Kubernetes, ... */
    CACHE_AGED_BYTES = 1 << 20, /* ... if their old objects take no more than this */
};

static inline struct kube_event *cache_slot(const struct kube_cache *c, uint64_t sequence)
{
    return &c->window[sequence & (c->window_size - 1)];
}

/* The first event that a watch has yet to read, or the window's end. */
uint64_t cache_slowest(const struct kube_cache *c);

/* Before a watch starts at that event: expands what is compressed, if it needs it. KVS_E_NOMEM. */
KVS_MUST_USE int cache_warm(struct kube_cache *c, uint64_t sequence);
/* After the oldest event was dropped. */
void cache_drop_cold(struct kube_cache *c);

void cache_set_topics(struct kube_event *e);
/* Of a watch that has read everything. Without memory it stays awake. */
void cache_sleep(struct kube_cache *c, struct kube_cache_watch *w);
void cache_leave_sleepers(struct kube_cache_watch *w);
/* Before `e` is appended to the window. */
void cache_index_event(struct kube_cache *c, const struct kube_event *e);
void cache_index_reset(struct kube_cache *c);

#endif
