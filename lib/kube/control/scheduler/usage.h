/* How much of a resource would be in use on a node, for the plugins that score by it. */
#ifndef KUBE_SCHED_USAGE_H
#define KUBE_SCHED_USAGE_H

#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/node.h"

struct sched_usage {
    int64_t asked;  /* by the pod */
    int64_t before; /* without the pod; at most `all` */
    int64_t used;   /* including the pod; at most `all` */
    int64_t all;    /* 0: the node has none, or it is an extended resource that the pod lacks */
};

/* `with_defaults`: use default values for containers without CPU or memory requests. */
static inline struct sched_usage sched_usage_of(const struct sched_class *class,
                                                const struct sched_node *n,
                                                uint32_t resource,
                                                bool with_defaults)
{
    struct sched_usage u = {0};

    if (resource < SCHED_AMOUNT_COUNT) {
        u.asked = with_defaults ? class->scored[resource] : class->request[resource];
        u.before = with_defaults ? n->scored[resource] : n->used[resource];
        u.all = n->allocatable[resource];
    } else {
        for (size_t i = 0; i < class->n_extras; i++) {
            u.asked += class->extras[i].resource == resource ? class->extras[i].amount : 0;
        }
        for (size_t i = 0; i < n->n_extras && u.asked > 0; i++) {
            if (n->extras[i].resource == resource) {
                u.before = n->extras[i].used;
                u.all = n->extras[i].amount;
            }
        }
    }
    u.before = u.before > u.all ? u.all : u.before;
    u.used = u.before + u.asked > u.all ? u.all : u.before + u.asked;
    return u;
}

#endif
