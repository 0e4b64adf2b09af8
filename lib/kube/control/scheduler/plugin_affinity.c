/* NodeAffinity: nodeSelector, required and preferred node affinity, also the profile's. */
#include "kube/control/scheduler/config.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/verdict.h"
#include "kube/object/pod/needs.h"

static int affinity_begin(struct sched_cycle *c, sched_verdict *ret_verdict, bool *ret_idle)
{
    const struct kube_needs *needs = c->class->needs;

    *ret_idle = false;
    c->by_name =
        needs->by_name && (c->class->profile->prefilters.bits & 1U << SCHED_PLUGIN_AFFINITY) != 0;
    if (c->by_name && needs->n_names == 0) {
        *ret_verdict = SCHED_SAID_NODE_CONFLICT;
    }
    return 0;
}

static int
affinity_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    const struct kube_needs *added = c->class->profile->added_affinity;

    if (added != NULL && !kube_needs_match(added, &n->face)) {
        *ret_verdict = SCHED_SAID_ENFORCED;
    } else if (!kube_needs_match(c->class->needs, &n->face)) {
        *ret_verdict = SCHED_SAID_NODE_AFFINITY;
    }
    return 0;
}

static int64_t affinity_score(const struct sched_cycle *c, const struct sched_node *n)
{
    const struct kube_needs *added = c->class->profile->added_affinity;

    return kube_needs_weight(c->class->needs, &n->face) +
           (added != NULL ? kube_needs_weight(added, &n->face) : 0);
}

const struct sched_plugin sched_plugin_affinity = {
    .shared = true,
    .normalize = SCHED_MOST,
    .begin = affinity_begin,
    .filter = affinity_filter,
    .score = affinity_score,
};
