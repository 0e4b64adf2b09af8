/* Watches a cache and notifies its owner of changes. Loop thread. */
#ifndef KUBE_API_FOLLOW_H
#define KUBE_API_FOLLOW_H

#include "kube/storage/registry/loading.h"
#include "kube/storage/registry/registry.h"

struct api_follow {
    struct kube_registry *registry;
    struct kube_cache *cache;
    struct kube_cache_watch watch;
    struct loop_timer timer; /* opens the watch again when it has expired */
    void (*cb)(struct api_follow *f);
    void (*event)(struct api_follow *f, const struct kube_event *e); /* instead of `cb` */
    bool is_open;
};

/* `cb` runs after each change, never inside this call. If the caches are loaded again, it runs
 * when they are complete. */
void api_follow_open(struct api_follow *f,
                     struct kube_registry *registry,
                     struct kube_cache *cache,
                     void (*cb)(struct api_follow *f));
/* Like api_follow_open, but `event` gets each event, or NULL when some were lost. */
void api_follow_events(struct api_follow *f,
                       struct kube_registry *registry,
                       struct kube_cache *cache,
                       void (*event)(struct api_follow *f, const struct kube_event *e));
void api_follow_close(struct api_follow *f);

#endif
