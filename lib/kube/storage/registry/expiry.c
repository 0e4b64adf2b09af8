/* Events end by themselves, by leases of the store: whoever restarts, they are gone in time. Many
 * share one lease, which lives longer than each of them by the time for which new ones may join. It
 * is only asked for when somebody writes an event, so nothing is under way when there are no
 * requests. */
#include <string.h>

#include "base/attr.h"
#include "kube/storage/registry/registry_int.h"

/* How long new events may join a lease: a minute, if they live for an hour. */
static int64_t expiry_shared_s(const struct registry_expiry *e)
{
    return e->ttl_s / 60 + 1;
}

#define NS_PER_S UINT64_C(1000000000)

static bool request_expires(const struct kube_request *q)
{
    return kube_resource_is_event(q->route->resource) && !q->dry_run &&
           q->route->action != KUBE_ACTION_DELETE;
}

static void expiry_granted(struct kube_store_grant *g)
{
    struct kube_registry *r = container_of(g, struct kube_registry, expiry.grant);
    struct registry_expiry *e = &r->expiry;
    int status = g->status;
    struct list waiting;

    if (status == 0) {
        e->lease = g->lease;
        e->until_ns = clock_ns(r->clock) + (uint64_t)expiry_shared_s(e) * NS_PER_S;
    }
    list_init(&waiting);
    list_splice_back(&waiting, &e->waiting);
    while (!list_empty(&waiting)) {
        struct kube_request *q = list_entry(waiting.next, struct kube_request, expiry);

        list_remove(&q->expiry);
        request_restart(q, status); /* may be the last use of the registry */
    }
}

bool request_waits_for_lease(struct kube_request *q)
{
    struct kube_registry *r = q->registry;
    struct registry_expiry *e = &r->expiry;
    bool asked = !list_empty(&e->waiting);

    if (!request_expires(q) || clock_ns(r->clock) < e->until_ns) {
        return false;
    }
    if (!asked) {
        e->grant =
            (struct kube_store_grant){.cb = expiry_granted, .ttl_s = e->ttl_s + expiry_shared_s(e)};
        if (kube_store_grant(r->store, &e->grant) != 0) {
            return false; /* no memory: the write will say so */
        }
    }
    list_push_back(&e->waiting, &q->expiry);
    return true;
}

kvs_lease_id request_lease(const struct kube_request *q)
{
    return request_expires(q) ? q->registry->expiry.lease : 0;
}
