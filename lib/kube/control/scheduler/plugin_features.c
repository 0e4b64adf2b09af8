/* NodeDeclaredFeatures: keeps a pod from nodes whose kubelet lacks a feature that it needs. Only
 * RestartAllContainers is such a feature so far. */
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"

static int
features_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    if (c->class->restarts_all && !n->restarts_all &&
        kube_gates_is_on(c->sched->gates, KUBE_GATE_NodeDeclaredFeatures)) {
        *ret_verdict = SCHED_SAID_FEATURES;
    }
    return 0;
}

const struct sched_plugin sched_plugin_features = {
    .shared = true,
    .filter = features_filter,
};
