/* Preemption: which less important pods would have to go, so that one that fits nowhere could come.
 */
#ifndef KUBE_SCHED_PREEMPT_H
#define KUBE_SCHED_PREEMPT_H

#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/pointers.h"

/* A node on which the pod would fit without the victims. */
struct sched_candidate {
    struct sched_node *node;
    struct pointers victims; /* struct sched_pod */
    int64_t violations;      /* of budgets */
};

/* Copies `victims`. KVS_E_NOMEM. */
KVS_MUST_USE int sched_candidate_add(struct pointers *candidates,
                                     struct sched_node *n,
                                     const struct pointers *victims,
                                     int64_t violations);
void sched_candidates_fini(struct pointers *candidates);

/* After a search that found no node, or a verdict that no node will do. The node on which the least
 * harm is done, with the pods in sched.victims (least important last); or NULL with the reason in
 * sched.preemption: "preemption: ...". `ret_keep`: a place has been promised, and is being made.
 * If extenders concern the pod, sched.candidates has all nodes that were found. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_preempt(struct sched_cycle *c, bool hopeless, struct sched_node **ret_node, bool *ret_keep);

/* The same result from sched.candidates, once extenders have changed them. KVS_E_NOMEM. */
KVS_MUST_USE int sched_preempt_among(struct sched *s, struct sched_node **ret_node);

#endif
