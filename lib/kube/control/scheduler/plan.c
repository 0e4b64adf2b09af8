#include "kube/control/scheduler/plan.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/scheduler_int.h"

#include <string.h>

#include "base/assert.h"

static void plan_free(struct sched *s, struct sched_plan *p)
{
    if (p->class != NULL) {
        p->class->plan = NULL;
    }
    list_remove(&p->node);
    s->n_plans--;
    kvs_free(p->at);
    kvs_free(p);
}

/* A new one, or that of the class that has not been scheduled for longest. */
static struct sched_plan *plan_take(struct sched *s)
{
    struct sched_plan *p;

    if (s->n_plans >= SCHED_PLANS_MAX) {
        p = list_entry(s->plans.prev, struct sched_plan, node);
        if (p->class != NULL) {
            p->class->plan = NULL;
        }
        return p;
    }
    p = kvs_calloc(1, sizeof *p);
    if (p != NULL) {
        list_init(&p->node);
        s->n_plans++;
    }
    return p;
}

static int plan_reset(struct sched *s, struct sched_plan *p)
{
    if (p->n < s->slots_max) {
        struct sched_shared *at = kvs_realloc(p->at, s->slots_max * sizeof *at);

        if (at == NULL) {
            return KVS_E_NOMEM;
        }
        p->at = at;
        p->n = s->slots_max;
        memset(p->at, 0, p->n * sizeof *p->at);
    }
    p->offset += s->changes + 1;
    p->epoch = s->epoch;
    return 0;
}

int sched_plan_get(struct sched *s, struct sched_class *class, struct sched_plan **ret_plan)
{
    struct sched_plan *p = class->plan;

    if (p == NULL) {
        p = plan_take(s);
        if (p == NULL) {
            return KVS_E_NOMEM;
        }
        p->class = class;
        class->plan = p;
        p->epoch = UINT64_MAX;
    }
    list_remove(&p->node);
    list_push_front(&s->plans, &p->node);
    if ((p->epoch != s->epoch || p->n < s->slots_max) && plan_reset(s, p) != 0) {
        return KVS_E_NOMEM;
    }
    *ret_plan = p;
    return 0;
}

void sched_plan_drop(struct sched *s, struct sched_class *class)
{
    (void)s;
    if (class->plan != NULL) {
        class->plan->class = NULL; /* Its memory is for the next one. */
        class->plan = NULL;
    }
}

void sched_plans_fini(struct sched *s)
{
    while (!list_empty(&s->plans)) {
        plan_free(s, list_entry(s->plans.next, struct sched_plan, node));
    }
}

static int32_t score_of(const struct sched_cycle *c, const struct sched_node *n, size_t plugin)
{
    return c->class->profile->weights[plugin] == 0 ? 0
                                                   : (int32_t)sched_plugins[plugin]->score(c, n);
}

int sched_look(struct sched_cycle *c, const struct sched_node *n, struct sched_shared *ret_shared)
{
    static const uint8_t as_is[] = {SCHED_PLUGIN_FIT, SCHED_PLUGIN_BALANCED, SCHED_PLUGIN_IMAGES};
    const struct sched_profile *profile = c->class->profile;
    struct sched_shared shared = {0};

    for (size_t i = 0; i < profile->n_shared; i++) {
        int err = sched_plugins[profile->filters.at[i]]->filter(c, n, &shared.verdict);

        if (err != 0 || shared.verdict != SCHED_FITS) {
            *ret_shared = shared;
            return err;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(as_is); i++) {
        shared.fixed += (int32_t)profile->weights[as_is[i]] * score_of(c, n, as_is[i]);
    }
    shared.taints = score_of(c, n, SCHED_PLUGIN_TAINTS);
    shared.affinity = score_of(c, n, SCHED_PLUGIN_AFFINITY);
    *ret_shared = shared;
    return 0;
}
