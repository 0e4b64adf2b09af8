/* Gives back the memory of old events. A watch that needs them gets them from the store. */
#include "base/attr.h"
#include "kube/object/cache/cache_tidy.h"
#include "kube/storage/registry/registry_int.h"

enum { COMPRESSED_MAX = 20 }; /* in one tick, because requests wait meanwhile */

void registry_tidy_cache(struct kube_registry *r, struct kube_cache *c, uint64_t revision)
{
    kube_cache_age(c, revision);
    if (r->tidy.n_compressed < COMPRESSED_MAX && kube_cache_compress(c, revision)) {
        r->tidy.n_compressed++;
    }
}

static void tidy_tick(struct loop_timer *t)
{
    struct kube_registry *r = container_of(t, struct kube_registry, tidy.timer);
    uint64_t *slot = &r->tidy.revisions[r->tidy.n_ticks++ % ARRAY_LEN(r->tidy.revisions)];
    uint64_t old = *slot;

    *slot = 0;
    r->tidy.n_compressed = 0;
    for (size_t i = 0; i < r->n_targets; i++) {
        struct kube_cache *c = r->targets[i].cache;

        *slot = c->revision > *slot ? c->revision : *slot;
        registry_tidy_cache(r, c, old);
    }
    registry_custom_tidy(r, old);
}

void registry_tidy_start(struct kube_registry *r)
{
    loop_timer_init(r->loop, &r->tidy.timer, tidy_tick);
    loop_timer_start_repeat(&r->tidy.timer, KUBE_TIDY_MS, KUBE_TIDY_MS);
}
