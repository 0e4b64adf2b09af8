/* Between cache.c and cache_index.c. */
#ifndef KUBE_CACHE_INT_H
#define KUBE_CACHE_INT_H

#include "kube/object/cache/cache.h"

void cache_set_topics(struct kube_event *e);
/* Of a watch that has read everything. Without memory it stays awake. */
void cache_sleep(struct kube_cache *c, struct kube_cache_watch *w);
void cache_leave_sleepers(struct kube_cache_watch *w);
/* Before `e` is appended to the window. */
void cache_index_event(struct kube_cache *c, const struct kube_event *e);
void cache_index_reset(struct kube_cache *c);

#endif
