/* One pod and all nodes: which will do, and which of these is best. */
#ifndef KUBE_SCHED_CYCLE_H
#define KUBE_SCHED_CYCLE_H

#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/verdict.h"

struct sched;
struct sched_class;
struct sched_plan;
struct sched_pod;

/* One pod being placed. */
struct sched_cycle {
    struct sched *sched;
    struct sched_pod *pod;
    struct sched_class *class;
    struct sched_plan *plan;
    uint8_t filters[SCHED_PLUGIN_COUNT]; /* those beyond the plan's that have something to do */
    size_t n_filters;
    struct sched_node **nodes; /* that will do */
    size_t n_nodes;
    sched_verdict verdict;     /* of all nodes; SCHED_FITS: each has its own */
    bool tried_nominated;      /* the search has looked at the nominated node alone */
    bool only_nominated;       /* ... and has stopped there */
    size_t n_extender_refused; /* nodes, for reasons that preemption might resolve */
    /* Of plugins, from begin to the end: */
    bool nobody_near; /* no pod anywhere matches the required affinity */
    bool by_name;     /* only the nodes that the pod names come into question */
    uint64_t device_steps;
    struct device_object *extended_claim; /* from an earlier attempt, or NULL */
    bool uses_devices;
    bool lost_volume;
    bool claim_is_taken;
    sched_verdict zone_refusal;
    size_t n_ignored; /* nodes that the spread has no score for */
};

/* Prepares `c` for a pod; a verdict other than SCHED_FITS is that of all nodes. KVS_E_NOMEM. */
KVS_MUST_USE int sched_cycle_begin(struct sched *s,
                                   struct sched_pod *pod,
                                   struct sched_cycle *ret_cycle,
                                   sched_verdict *ret_verdict);

/* Looks for nodes that will do, until there are enough to choose from; the verdicts of the others
 * are counted. If the nominated node will do, the first search finds only that. KVS_E_NOMEM. */
KVS_MUST_USE int sched_cycle_search(struct sched_cycle *c);

/* Scores the nodes that will do, of which there is at least one, into sched.totals. KVS_E_NOMEM. */
KVS_MUST_USE int sched_cycle_score(struct sched_cycle *c);
/* The best of them; of equals any one. KVS_E_NOMEM. */
KVS_MUST_USE int sched_cycle_choose(struct sched_cycle *c, struct sched_node **ret_node);

/* The verdict about a node with the pods that have been promised a place there. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_cycle_ask(struct sched_cycle *c, struct sched_node *n, sched_verdict *ret_verdict);

/* The verdict about a node as it is at this moment, while pods are moved to and fro to see what
 * would be; sched_cycle_renew once they are back. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_cycle_try(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict);
KVS_MUST_USE int sched_cycle_renew(struct sched_cycle *c);

/* Pods that have been promised a place on the node, and are as important as the one at hand, are
 * there as long as something is tried; then they wait again. KVS_E_NOMEM. */
KVS_MUST_USE int sched_promised_come(struct sched_cycle *c, struct sched_node *n);
void sched_promised_go(struct sched_cycle *c, struct sched_node *n);

#endif
