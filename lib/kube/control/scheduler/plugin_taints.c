/* TaintToleration: taints keep pods away that do not tolerate them, or only make them prefer
 * others.
 */
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/verdict.h"
#include "kube/object/pod/needs.h"

static int
taints_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    const struct kube_taint *taint = kube_needs_refused_by(c->class->needs, &n->face);
    struct buf text;
    int err;

    if (taint == NULL) {
        return 0;
    }
    /* Who may read a pod need not be allowed to read the taints of nodes. */
    if (kube_gates_minor(c->sched->gates) >= 34) {
        return sched_verdict_say(c->sched, SCHED_PLUGIN_TAINTS, ret_verdict,
                                 "node(s) had untolerated taint(s)");
    }
    buf_init(&text);
    buf_append_str(&text, "node(s) had untolerated taint {");
    buf_append_view(&text, taint->key);
    buf_append_str(&text, ": ");
    buf_append_view(&text, taint->value);
    buf_append(&text, "}", 2);
    err = text.failed ? KVS_E_NOMEM
                      : sched_verdict_get(c->sched, SCHED_PLUGIN_TAINTS, false, buf_view(&text),
                                          ret_verdict);
    buf_fini(&text);
    return err;
}

/* How many taints would rather not have the pod. */
static int64_t taints_score(const struct sched_cycle *c, const struct sched_node *n)
{
    int64_t count = 0;

    for (size_t i = 0; i < n->face.n_taints; i++) {
        const struct kube_taint *taint = &n->face.taints[i];

        count += taint->effect == KUBE_EFFECT_PREFER_NO_SCHEDULE &&
                 !kube_needs_tolerate(c->class->needs, taint);
    }
    return count;
}

const struct sched_plugin sched_plugin_taints = {
    .shared = true,
    .normalize = SCHED_LEAST,
    .filter = taints_filter,
    .score = taints_score,
};
