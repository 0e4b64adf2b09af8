/* Patience with controllers: a namespace gets its service account a moment after it was made, and
 * pods may be quicker. Their request waits until the cache shows the account, for a second and a
 * half at most; then it is built again and says what there is to say. */
#include "base/assert.h"
#include "base/attr.h"
#include "kube/storage/registry/registry_int.h"

enum { PATIENCE_MS = 1500 };

static void await_end(struct kube_request *q)
{
    kube_cache_watch_close(&q->awaiting);
    loop_timer_stop(&q->patience);
    request_restart(q, 0);
}

static void await_over(struct loop_timer *t)
{
    await_end(container_of(t, struct kube_request, patience));
}

static void await_look(struct kube_cache_watch *w)
{
    struct kube_request *q = container_of(w, struct kube_request, awaiting);
    struct kube_cache *cache = q->awaited_in;
    struct kvs_view key = q->admission.awaited;

    while (kube_cache_watch_next(cache, w) != NULL) {
    }
    if (kube_cache_get(cache, key) != NULL || kube_cache_watch_expired(cache, w)) {
        await_end(q);
    }
}

bool request_await(struct kube_request *q)
{
    const struct kube_admission *a = &q->admission;

    if (q->has_waited || a->awaited.len == 0) {
        return false;
    }
    q->has_waited = true;
    q->awaited_in = kube_registry_cache(q->registry, a->awaited_resource);
    if (kube_cache_watch_open(q->awaited_in, &q->awaiting, q->awaited_in->revision, await_look) !=
        0) {
        return false;
    }
    loop_timer_init(q->registry->loop, &q->patience, await_over);
    loop_timer_start(&q->patience, PATIENCE_MS);
    return true;
}
