#include "kube/api/upkeep/follow.h"

#include "base/attr.h"

enum { RETRY_MS = 200 };

static void follow_readable(struct kube_cache_watch *w)
{
    struct api_follow *f = container_of(w, struct api_follow, watch);
    const struct kube_event *e;

    while ((e = kube_cache_watch_next(f->cache, w)) != NULL) {
        if (f->event != NULL) {
            f->event(f, e);
        }
    }
    if (kube_cache_watch_expired(f->cache, w)) {
        loop_timer_start(&f->timer, RETRY_MS);
    }
    if (f->cb != NULL && f->cache->loaded) {
        f->cb(f);
    }
}

static void follow_close_watch(struct api_follow *f)
{
    if (f->is_open) {
        kube_cache_watch_close(&f->watch);
        f->is_open = false;
    }
}

static void follow_watch(struct api_follow *f)
{
    follow_close_watch(f);
    f->is_open =
        kube_cache_watch_open(f->cache, &f->watch, f->cache->revision, follow_readable) == 0;
    if (!f->is_open) {
        loop_timer_start(&f->timer, RETRY_MS);
    }
}

static void follow_again(struct loop_timer *t)
{
    struct api_follow *f = container_of(t, struct api_follow, timer);

    if (kube_registry_loaded(f->registry) != KUBE_LOADED_ALL || f->cache->sealed) {
        loop_timer_start(&f->timer, RETRY_MS);
        return;
    }
    follow_watch(f);
    if (f->cb != NULL) {
        f->cb(f);
    } else {
        f->event(f, NULL);
    }
}

void api_follow_open(struct api_follow *f,
                     struct kube_registry *registry,
                     struct kube_cache *cache,
                     void (*cb)(struct api_follow *f))
{
    *f = (struct api_follow){.registry = registry, .cache = cache, .cb = cb};
    loop_timer_init(kube_registry_loop(registry), &f->timer, follow_again);
    follow_watch(f);
}

void api_follow_events(struct api_follow *f,
                       struct kube_registry *registry,
                       struct kube_cache *cache,
                       void (*event)(struct api_follow *f, const struct kube_event *e))
{
    api_follow_open(f, registry, cache, NULL);
    f->event = event;
}

void api_follow_close(struct api_follow *f)
{
    loop_timer_stop(&f->timer);
    follow_close_watch(f);
}
