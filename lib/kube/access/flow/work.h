/* Estimates the cost of a request in seats, before it runs. A list costs more the more objects it
 * reads. A write keeps seats for a while after its response, since every watcher gets an event.
 * Pure. */
#ifndef KUBE_FLOW_WORK_H
#define KUBE_FLOW_WORK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/map.h"
#include "kube/access/auth/access.h"

struct kube_flow_work {
    unsigned seats;       /* while the request runs */
    unsigned final_seats; /* for `final_ns` after the response */
    uint64_t final_ns;
};

/* What a list reads. */
struct kube_flow_list {
    size_t n_stored;   /* objects of the resource */
    uint64_t limit;    /* of a page; 0: none */
    bool is_past;      /* at a revision that the cache does not have */
    bool has_selector; /* it may read more objects than it sends */
};

/* `seats_max` is from kube_flow_seats_max. */
struct kube_flow_work kube_flow_list_work(const struct kube_flow_list *list, unsigned seats_max);

/* `n_watchers` is the number of watchers that get an event. */
struct kube_flow_work kube_flow_write_work(size_t n_watchers);

/* Everything else. */
static inline struct kube_flow_work kube_flow_small_work(void)
{
    return (struct kube_flow_work){.seats = 1};
}

/* --- watch counts ----------------------------------------------------------------------------- */

/* Counts of watches by resource, namespace and name. */
struct kube_flow_watchers {
    struct map places; /* struct kube_flow_watched */
};

struct kube_flow_watched;

void kube_flow_watchers_init(struct kube_flow_watchers *w);
void kube_flow_watchers_fini(struct kube_flow_watchers *w);

/* Counts a new watch. Pass the result to kube_flow_watchers_remove when the watch ends. NULL: it is
 * not counted, because it watches one node's pods (a pod concerns only one such watch), or because
 * memory ran out. */
struct kube_flow_watched *kube_flow_watchers_add(struct kube_flow_watchers *w,
                                                 const struct kube_access *watch);
void kube_flow_watchers_remove(struct kube_flow_watchers *w, struct kube_flow_watched *place);

/* The number of watches that would get an event for this write. */
size_t kube_flow_watchers_of(const struct kube_flow_watchers *w, const struct kube_access *write);

/* A list or watch of the pods of one node. */
bool kube_flow_is_of_node(const struct kube_access *a);

#endif
