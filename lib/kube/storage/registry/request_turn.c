/* Turns: of the requests of this server that are charged to quotas of one namespace, one at a time
 * writes. All of them write the same quotas, so together they would only beat each other, and build
 * again and again; other servers are met by the conditions of the write.
 *
 *   charged -> is there a holder? no: HOLDS until it ends
 *                               yes: waits -> the holder has ended, and hands its turn on: from the
 *                                             start, with that write in the caches */
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/registry/registry_int.h"

/* The first of a list in the namespace; NULL if there is none. */
static struct kube_request *turn_find(struct list *requests, struct kvs_view namespace)
{
    for (struct list *at = requests->next; at != requests; at = at->next) {
        struct kube_request *q = container_of(at, struct kube_request, turn);

        if (view_equal(q->route->namespace, namespace)) {
            return q;
        }
    }
    return NULL;
}

bool request_take_turn(struct kube_request *q)
{
    struct kube_registry *r = q->registry;

    if (q->has_turn) {
        return true; /* handed on, or kept: it has lost against another server */
    }
    if (turn_find(&r->charging, q->route->namespace) != NULL) {
        list_push_back(&r->waiting, &q->turn);
        return false;
    }
    list_push_back(&r->charging, &q->turn);
    q->has_turn = true;
    return true;
}

static void turn_comes(struct loop_task *t)
{
    struct kube_request *q = container_of(t, struct kube_request, task);

    kvs_assert(q->has_turn);
    request_refresh(q);
}

/* The next goes on in a turn of the loop of its own: it may end at once, and so may the one behind
 * it. */
void request_leave_turn(struct kube_request *q)
{
    struct kube_registry *r = q->registry;
    struct kube_request *next;

    if (!q->has_turn) {
        return;
    }
    q->has_turn = false;
    list_remove(&q->turn);
    next = turn_find(&r->waiting, q->route->namespace);
    if (next == NULL) {
        return;
    }
    kvs_assert(next->state == REQUEST_WAITING && !next->has_turn);
    list_remove(&next->turn);
    list_push_back(&r->charging, &next->turn);
    next->has_turn = true;
    next->is_fresh = false;
    next->seen = q->write.done ? q->write.revision : 0;
    loop_task_init(&next->task, turn_comes);
    loop_task_post(r->loop, &next->task);
}
