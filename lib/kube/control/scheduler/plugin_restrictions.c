/* VolumeRestrictions: a ReadWriteOncePod claim allows one pod in the cluster, and some inline disk
 * volumes allow one writer per node. */
#include "base/must.h"
#include "base/view.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/related.h"

static bool claim_is_used(const struct sched_namespace *ns, struct kvs_view name)
{
    LIST_FOREACH(it, &ns->classes)
    {
        const struct sched_class *other = list_entry(it, struct sched_class, in_namespace);

        for (size_t i = 0; i < other->n_claims && !list_empty(&other->pods); i++) {
            if (view_equal(other->claims[i], name)) {
                return true;
            }
        }
    }
    return false;
}

static int restrictions_begin(struct sched_cycle *c, sched_verdict *ret_verdict, bool *ret_idle)
{
    const struct sched_class *class = c->class;

    c->claim_is_taken = false;
    for (size_t i = 0; i < class->n_claims; i++) {
        const struct sched_claim *claim = sched_claim_of(c->sched, class, class->claims[i]);

        if (claim == NULL && !class->ephemeral[i]) {
            must(sched_verdict_say(c->sched, SCHED_PLUGIN_RESTRICTIONS, ret_verdict,
                                   "persistentvolumeclaim \"%.*s\" not found",
                                   PRINT_VIEW(class->claims[i])));
            return 0;
        }
        if (claim != NULL && claim->for_one_pod &&
            claim_is_used(class->namespace, class->claims[i])) {
            c->claim_is_taken = true;
        }
    }
    *ret_idle = !c->claim_is_taken && class->n_disks == 0;
    return 0;
}

static bool disks_clash(const struct sched_class *a, const struct sched_class *b)
{
    for (size_t i = 0; i < a->n_disks; i++) {
        for (size_t j = 0; j < b->n_disks; j++) {
            if (view_equal(a->disks[i].id, b->disks[j].id) &&
                !(a->disks[i].may_share && b->disks[j].may_share)) {
                return true;
            }
        }
    }
    return false;
}

static int
restrictions_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    LIST_FOREACH(it, &n->pods)
    {
        if (disks_clash(c->class, list_entry(it, struct sched_pod, on_node)->class)) {
            *ret_verdict = SCHED_SAID_DISK;
            return 0;
        }
    }
    if (c->claim_is_taken) {
        *ret_verdict = SCHED_SAID_ONE_POD;
    }
    return 0;
}

const struct sched_plugin sched_plugin_restrictions = {
    .begin = restrictions_begin,
    .filter = restrictions_filter,
};
