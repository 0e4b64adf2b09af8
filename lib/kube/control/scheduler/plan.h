/* What equal pods share: for each node, the verdict and the scores of those plugins that look at
 * nothing but the pod's class and the node. Kept until the node changes; only the classes that were
 * scheduled lately have a plan. */
#ifndef KUBE_SCHED_PLAN_H
#define KUBE_SCHED_PLAN_H

#include "base/list.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/cycle.h"

/* What equal pods share about a node, as long as it has not changed since. */
struct sched_shared {
    uint64_t changed; /* the node's, plus the plan's offset */
    sched_verdict verdict;
    int32_t fixed; /* the weighted scores that need no normalizing */
    int32_t taints;
    int32_t affinity;
};

struct sched_plan {
    struct list node; /* in sched.plans, the one used last in front */
    struct sched_class *class;
    uint64_t epoch;
    uint64_t offset;         /* raising it above every `changed` invalidates all entries */
    struct sched_shared *at; /* by slot */
    size_t n;
};

enum { SCHED_PLANS_MAX = 64 };

/* The plan of a class, up to date as far as all nodes are concerned. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_plan_get(struct sched *s, struct sched_class *class, struct sched_plan **ret_plan);
/* The class has gone. */
void sched_plan_drop(struct sched *s, struct sched_class *class);
void sched_plans_fini(struct sched *s);

/* Asks the plugins about a node as it is now. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_look(struct sched_cycle *c, const struct sched_node *n, struct sched_shared *ret_shared);

/* The same from the plan, if the node has not changed. KVS_E_NOMEM. */
KVS_MUST_USE static inline int sched_look_again(struct sched_cycle *c,
                                                const struct sched_node *n,
                                                const struct sched_shared **ret_shared)
{
    struct sched_shared *shared = &c->plan->at[n->slot];
    uint64_t changed = n->changed + c->plan->offset;
    int err = 0;

    if (shared->changed != changed) {
        err = sched_look(c, n, shared);
        shared->changed = changed;
    }
    *ret_shared = shared;
    return err;
}

#endif
