/* NodeUnschedulable: cordoned nodes take only pods that tolerate the taint that says so. */
#include "base/view.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/verdict.h"
#include "kube/object/pod/needs.h"

static int
unschedulable_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    static const struct kube_taint cordoned = {
        .key = VIEW_LITERAL("node.kubernetes.io/unschedulable"),
        .value = VIEW_LITERAL(""),
        .effect = KUBE_EFFECT_NO_SCHEDULE,
    };

    if (n->unschedulable && !kube_needs_tolerate(c->class->needs, &cordoned)) {
        *ret_verdict = SCHED_SAID_UNSCHEDULABLE;
    }
    return 0;
}

const struct sched_plugin sched_plugin_unschedulable = {
    .shared = true,
    .filter = unschedulable_filter,
};
