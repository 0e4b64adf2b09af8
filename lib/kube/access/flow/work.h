/* How much of the server a request will take, in seats: known before it runs, so it is an estimate.
 * Lists take more the more objects they look at; writes go on for a while after their answer, since
 * every watcher gets an event of them. Pure. */
#ifndef KUBE_FLOW_WORK_H
#define KUBE_FLOW_WORK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/map.h"
#include "kube/access/auth/access.h"

struct kube_flow_work {
    unsigned seats;       /* while the request runs */
    unsigned final_seats; /* and then, for `final_ns`, when its client has the answer already */
    uint64_t final_ns;
};

/* What a list goes through. */
struct kube_flow_list {
    size_t n_stored;   /* objects of the resource */
    uint64_t limit;    /* of a page; 0: none */
    bool is_past;      /* of a revision that the cache does not show */
    bool has_selector; /* so that not all that is looked at is sent */
};

/* `seats_max` as kube_flow_seats_max has it. */
struct kube_flow_work kube_flow_list_work(const struct kube_flow_list *list, unsigned seats_max);

/* `n_watchers` get an event. */
struct kube_flow_work kube_flow_write_work(size_t n_watchers);

/* Everything else. */
static inline struct kube_flow_work kube_flow_small_work(void)
{
    return (struct kube_flow_work){.seats = 1};
}

/* --- who watches what ------------------------------------------------------------------------- */

/* Counts of watches by resource, namespace and name. */
struct kube_flow_watchers {
    struct map places; /* struct kube_flow_watched */
};

struct kube_flow_watched;

void kube_flow_watchers_init(struct kube_flow_watchers *w);
void kube_flow_watchers_fini(struct kube_flow_watchers *w);

/* A watch begins; what is returned goes to kube_flow_watchers_remove at its end. NULL: it does not
 * count. Those of one node's pods do not, since a pod concerns only one of them, and without memory
 * none does. */
struct kube_flow_watched *kube_flow_watchers_add(struct kube_flow_watchers *w,
                                                 const struct kube_access *watch);
void kube_flow_watchers_remove(struct kube_flow_watchers *w, struct kube_flow_watched *place);

/* How many would hear of this write. */
size_t kube_flow_watchers_of(const struct kube_flow_watchers *w, const struct kube_access *write);

#endif
