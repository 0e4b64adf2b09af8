#include "kube/control/scheduler/cycle.h"

#include "kube/control/scheduler/prepare.h"
#include "base/assert.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/plan.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/rules.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/verdict.h"

enum { SEARCH_AHEAD = 16 };

/* ---- before any node ---- */

static int
plugin_begin(struct sched_cycle *c, size_t plugin, sched_verdict *ret_verdict, unsigned *idle)
{
    bool is_idle = false;
    int err = 0;

    if (sched_plugins[plugin]->begin != NULL && *ret_verdict == SCHED_FITS) {
        err = sched_plugins[plugin]->begin(c, ret_verdict, &is_idle);
    }
    *idle |= is_idle ? 1U << plugin : 0;
    return err;
}

static int plugins_begin(struct sched_cycle *c, sched_verdict *ret_verdict)
{
    const struct sched_profile *profile = c->class->profile;
    unsigned idle = 0;
    int err = 0;

    sched_wants_clear(c->sched);
    for (size_t i = 0; i < profile->prefilters.n && err == 0; i++) {
        err = plugin_begin(c, profile->prefilters.at[i], ret_verdict, &idle);
    }
    c->n_filters = 0;
    for (size_t i = profile->n_shared; i < profile->filters.n && err == 0; i++) {
        uint8_t plugin = profile->filters.at[i];

        if ((profile->prefilters.bits & 1U << plugin) == 0) {
            err = plugin_begin(c, plugin, ret_verdict, &idle);
        }
        if ((idle & 1U << plugin) == 0) {
            c->filters[c->n_filters++] = plugin;
        }
    }
    return err;
}

static int found_reserve(struct sched *s)
{
    struct sched_node **found;
    int64_t *totals;
    int64_t *scores;

    if (s->found_max >= s->slots_max) {
        return 0;
    }
    found = kvs_realloc(s->found, s->slots_max * sizeof *found);
    s->found = found != NULL ? found : s->found;
    totals = kvs_realloc(s->totals, s->slots_max * sizeof *totals);
    s->totals = totals != NULL ? totals : s->totals;
    scores = kvs_realloc(s->scores, s->slots_max * sizeof *scores);
    s->scores = scores != NULL ? scores : s->scores;
    if (found == NULL || totals == NULL || scores == NULL) {
        return KVS_E_NOMEM;
    }
    s->found_max = s->slots_max;
    return 0;
}

int sched_cycle_begin(struct sched *s,
                      struct sched_pod *pod,
                      struct sched_cycle *ret_cycle,
                      sched_verdict *ret_verdict)
{
    struct sched_cycle *c = ret_cycle;

    *c = (struct sched_cycle){.sched = s, .pod = pod, .class = pod->class};
    *ret_verdict = SCHED_FITS;
    sched_verdicts_prune(s);
    sched_verdicts_clear(s);
    if (sched_order_nodes(s) != 0 || found_reserve(s) != 0 ||
        sched_rules_prepare(s, c->class) != 0 || sched_plan_get(s, c->class, &c->plan) != 0) {
        return KVS_E_NOMEM;
    }
    c->nodes = s->found;
    return plugins_begin(c, ret_verdict);
}

int sched_cycle_renew(struct sched_cycle *c)
{
    sched_verdict verdict = SCHED_FITS;

    return plugins_begin(c, &verdict);
}

/* ---- one node ---- */

/* The plugins whose verdicts are not in the plan. */
static int
plugins_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    for (size_t i = 0; i < c->n_filters && *ret_verdict == SCHED_FITS; i++) {
        int err = sched_plugins[c->filters[i]]->filter(c, n, ret_verdict);

        if (err != 0) {
            return err;
        }
    }
    return 0;
}

int sched_cycle_try(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    struct sched_shared shared;
    int err = sched_cycle_renew(c);

    err = err != 0 ? err : sched_look(c, n, &shared);
    if (err == 0) {
        *ret_verdict = shared.verdict;
        err = plugins_filter(c, n, ret_verdict);
    }
    return err;
}

/* Pods that wait for room on this node come before the one at hand, if they are as important. */
static bool promised_before(const struct sched_cycle *c, const struct sched_pod *other)
{
    return other != c->pod && other->node == NULL && !other->deleting &&
           other->class->priority >= c->class->priority;
}

int sched_promised_come(struct sched_cycle *c, struct sched_node *n)
{
    int err = 0;

    LIST_FOREACH(it, &n->nominated)
    {
        struct sched_pod *other = list_entry(it, struct sched_pod, in_nominated);

        if (err == 0 && promised_before(c, other)) {
            err = sched_place_pod(c->sched, other, n);
        }
    }
    return err;
}

void sched_promised_go(struct sched_cycle *c, struct sched_node *n)
{
    LIST_FOREACH(it, &n->nominated)
    {
        struct sched_pod *other = list_entry(it, struct sched_pod, in_nominated);

        if (other->node == n) {
            sched_unplace_pod(c->sched, other);
        }
    }
}

static int ask_beside_promised(struct sched_cycle *c, struct sched_node *n, sched_verdict *ret)
{
    uint64_t changed = n->changed;
    int err = sched_promised_come(c, n);

    err = err != 0 ? err : sched_cycle_try(c, n, ret);
    sched_promised_go(c, n);
    n->changed = changed; /* It is what it was. */
    return err != 0 ? err : sched_cycle_renew(c);
}

int sched_cycle_ask(struct sched_cycle *c, struct sched_node *n, sched_verdict *ret_verdict)
{
    const struct sched_shared *shared;
    int err = sched_look_again(c, n, &shared);

    if (err != 0) {
        return err;
    }
    *ret_verdict = shared->verdict;
    if (shared->verdict != SCHED_FITS) {
        return 0;
    }
    err = plugins_filter(c, n, ret_verdict);
    if (err != 0 || *ret_verdict != SCHED_FITS || list_empty(&n->nominated)) {
        return err;
    }
    return ask_beside_promised(c, n, ret_verdict);
}

/* ---- all nodes ---- */

/* How many nodes are enough to choose from. Of thousands, looking at all would cost more than the
 * best of them is worth. */
static size_t search_enough(const struct sched *s, const struct sched_profile *profile)
{
    size_t n = s->n_order;
    size_t percentage = profile->percentage_of_nodes < 0 ? s->percentage_of_nodes
                                                         : (size_t)profile->percentage_of_nodes;

    if (n < 100 || percentage >= 100) {
        return n;
    }
    if (percentage == 0) {
        percentage = n / 125 < 45 ? 50 - n / 125 : 5;
    }
    n = n * percentage / 100;
    return n < 100 ? 100 : n;
}

static int search_node(struct sched_cycle *c, struct sched_node *n)
{
    sched_verdict verdict = SCHED_FITS;
    int err = sched_cycle_ask(c, n, &verdict);

    if (err == 0 && verdict == SCHED_FITS) {
        c->nodes[c->n_nodes++] = n;
    }
    c->sched->verdicts[verdict].count++;
    return err;
}

/* Pods of a daemon set, for instance, say which node it is. */
static int search_named(struct sched_cycle *c)
{
    const struct kube_needs *needs = c->class->needs;
    size_t looked_at = 0;

    for (size_t i = 0; i < needs->n_names; i++) {
        struct sched_node *n = kube_keymap_get(&c->sched->nodes, needs->names[i]);
        bool again = n == NULL || !n->exists;

        for (size_t j = 0; j < i && !again; j++) {
            again = needs->names[j].len == n->name.len &&
                    kube_keymap_get(&c->sched->nodes, needs->names[j]) == n;
        }
        if (!again) {
            int err = search_node(c, n);

            if (err != 0) {
                return err;
            }
            looked_at++;
        }
    }
    c->sched->verdicts[SCHED_SAID_NOT_NAMED].count = (uint32_t)(c->sched->n_order - looked_at);
    return 0;
}

int sched_cycle_search(struct sched_cycle *c)
{
    struct sched *s = c->sched;
    size_t enough = search_enough(s, c->class->profile);
    size_t at = s->start;

    c->only_nominated = false;
    if (c->pod->nominated != NULL && c->pod->nominated->exists && !c->tried_nominated) {
        int err = search_node(c, c->pod->nominated);

        c->tried_nominated = true;
        c->only_nominated = c->n_nodes > 0;
        if (err != 0 || c->only_nominated) {
            return err;
        }
    }
    if (c->tried_nominated) { /* It comes again below. */
        sched_verdicts_clear(s);
        c->n_extender_refused = 0;
    }
    if (c->by_name) {
        return search_named(c);
    }
    for (size_t i = 0; i < s->n_order && c->n_nodes < enough; i++) {
        int err = search_node(c, s->order[at]);

        if (err != 0) {
            return err;
        }
        /* Nodes are scattered over the heap: waiting for each would be most of the search. */
        if (at + SEARCH_AHEAD < s->n_order) {
            __builtin_prefetch(&s->order[at + SEARCH_AHEAD]->changed);
            __builtin_prefetch(&s->order[at + SEARCH_AHEAD]->slot);
        }
        at = at + 1 < s->n_order ? at + 1 : 0;
    }
    s->start = at;
    return 0;
}

/* ---- the best ---- */

/* Brings scores to 0 .. 100 and adds them; where all are equal there is nothing to add. */
static void totals_add(struct sched_cycle *c, size_t plugin)
{
    const struct sched_plugin *p = sched_plugins[plugin];
    int64_t weight = c->class->profile->weights[plugin];
    int64_t *scores = c->sched->scores;
    int64_t most = 0;

    for (size_t i = 0; i < c->n_nodes; i++) {
        most = scores[i] > most ? scores[i] : most;
    }
    if (p->normalize == SCHED_BY_ITSELF) {
        p->finish(c, scores);
    } else if (most == 0) {
        return;
    }
    for (size_t i = 0; i < c->n_nodes; i++) {
        bool is_final = p->normalize == SCHED_AS_IS || p->normalize == SCHED_BY_ITSELF;
        int64_t score = is_final ? scores[i] : 100 * scores[i] / most;

        c->sched->totals[i] += weight * (p->normalize == SCHED_LEAST ? 100 - score : score);
    }
}

static void totals_add_shared(struct sched_cycle *c)
{
    const struct sched_shared *at = c->plan->at;

    for (size_t i = 0; i < c->n_nodes; i++) {
        c->sched->totals[i] = at[c->nodes[i]->slot].fixed;
        c->sched->scores[i] = at[c->nodes[i]->slot].taints;
    }
    totals_add(c, SCHED_PLUGIN_TAINTS);
    if (c->class->needs->n_preferred > 0 || c->class->profile->added_affinity != NULL) {
        for (size_t i = 0; i < c->n_nodes; i++) {
            c->sched->scores[i] = at[c->nodes[i]->slot].affinity;
        }
        totals_add(c, SCHED_PLUGIN_AFFINITY);
    }
}

static int totals_add_others(struct sched_cycle *c)
{
    for (size_t i = 0; i < SCHED_PLUGIN_COUNT; i++) {
        const struct sched_plugin *p = sched_plugins[i];
        bool idle = false;
        int err;

        if (p->shared || c->class->profile->weights[i] == 0) {
            continue;
        }
        err = p->rank(c, &idle);
        if (err != 0) {
            return err;
        }
        for (size_t j = 0; j < c->n_nodes && !idle; j++) {
            c->sched->scores[j] = p->score(c, c->nodes[j]);
        }
        if (!idle) {
            totals_add(c, i);
        }
    }
    return 0;
}

int sched_cycle_score(struct sched_cycle *c)
{
    kvs_assert(c->n_nodes > 0);
    if (c->n_nodes == 1) {
        c->sched->totals[0] = 0;
        return 0;
    }
    totals_add_shared(c);
    return totals_add_others(c);
}

int sched_cycle_choose(struct sched_cycle *c, struct sched_node **ret_node)
{
    struct sched *s = c->sched;
    int64_t most = INT64_MIN;
    int err = 0;

    s->best.count = 0;
    for (size_t i = 0; i < c->n_nodes; i++) {
        most = s->totals[i] > most ? s->totals[i] : most;
    }
    for (size_t i = 0; err == 0 && i < c->n_nodes; i++) {
        if (s->totals[i] == most) {
            err = pointers_add(&s->best, c->nodes[i]);
        }
    }
    if (err == 0) {
        *ret_node = s->best.at[rng_below(&s->rng, s->best.count)];
    }
    return err;
}
