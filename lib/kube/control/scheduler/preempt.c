#include "kube/control/scheduler/preempt.h"

#include <stdlib.h>

#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/verdict.h"

/* The harm done on a node, in the order in which it counts. */
struct harm {
    int64_t violations; /* of budgets */
    int64_t highest;    /* priority of a victim */
    int64_t sum;        /* of the priorities, made positive */
    int64_t count;      /* of victims */
    int64_t oldest;     /* start of the victims of highest priority: the later the better */
};

static bool harm_is_less(const struct harm *a, const struct harm *b)
{
    if (a->violations != b->violations) {
        return a->violations < b->violations;
    }
    if (a->highest != b->highest) {
        return a->highest < b->highest;
    }
    if (a->sum != b->sum) {
        return a->sum < b->sum;
    }
    return a->count != b->count ? a->count < b->count : a->oldest > b->oldest;
}

static void harm_add(struct harm *h, const struct sched_pod *victim)
{
    int64_t priority = victim->class->priority;

    if (h->count == 0 || priority > h->highest) {
        h->highest = priority;
        h->oldest = victim->started;
    } else if (priority == h->highest && victim->started < h->oldest) {
        h->oldest = victim->started;
    }
    h->sum += priority + INT32_MAX + 1;
    h->count++;
}

/* More important pods first: by priority, then those that run for longer. */
static int compare_importance(const void *a, const void *b)
{
    const struct sched_pod *left = *(struct sched_pod *const *)a;
    const struct sched_pod *right = *(struct sched_pod *const *)b;

    if (left->class->priority != right->class->priority) {
        return left->class->priority > right->class->priority ? -1 : 1;
    }
    return left->started < right->started ? -1 : left->started > right->started;
}

static void victims_sort(struct pointers *victims)
{
    if (victims->count > 1) {
        qsort(victims->at, victims->count, sizeof *victims->at, compare_importance);
    }
}

/* ---- one node ---- */

/* All pods on the node that are less important, most important first. */
static int lesser_collect(const struct sched_cycle *c, struct sched_node *n, struct pointers *to)
{
    to->count = 0;
    LIST_FOREACH(it, &n->pods)
    {
        struct sched_pod *pod = list_entry(it, struct sched_pod, on_node);

        if (pod->class->priority < c->class->priority && pointers_add(to, pod) != 0) {
            return KVS_E_NOMEM;
        }
    }
    victims_sort(to);
    return 0;
}

/* Puts a pod back, and takes it away again if the one at hand does not fit beside it. */
static int
reprieve(struct sched_cycle *c, struct sched_node *n, struct sched_pod *pod, bool *spared)
{
    sched_verdict verdict = SCHED_FITS;
    int err = sched_place_pod(c->sched, pod, n);

    err = err != 0 ? err : sched_cycle_try(c, n, &verdict);
    *spared = verdict == SCHED_FITS;
    if (err == 0 && !*spared) {
        sched_unplace_pod(c->sched, pod);
    }
    return err;
}

/* Spares whom it can: first pods whose budget has nothing left, then the others. What remains are
 * the victims. */
static int victims_choose(struct sched_cycle *c,
                          struct sched_node *n,
                          const struct pointers *lesser,
                          const bool *violating,
                          struct pointers *victims,
                          struct harm *harm)
{
    victims->count = 0;
    for (int round = 1; round >= 0; round--) {
        for (uint32_t i = 0; i < lesser->count; i++) {
            bool spared = false;
            int err = 0;

            if (violating[i] != (round == 1)) {
                continue;
            }
            err = reprieve(c, n, lesser->at[i], &spared);
            if (err == 0 && !spared) {
                harm_add(harm, lesser->at[i]);
                harm->violations += round;
                err = pointers_add(victims, lesser->at[i]);
            }
            if (err != 0) {
                return err;
            }
        }
    }
    return 0;
}

/* What would happen on one node, which is then as it was: with SCHED_FITS the victims and the harm.
 */
static int node_simulate(struct sched_cycle *c,
                         struct sched_node *n,
                         const struct pointers *lesser,
                         struct pointers *victims,
                         struct harm *harm,
                         sched_verdict *ret_verdict)
{
    struct sched *s = c->sched;
    uint64_t changed = n->changed;
    bool *violating = kvs_calloc(lesser->count, sizeof *violating);
    int err = violating == NULL ? KVS_E_NOMEM : 0;

    sched_budgets_begin(s);
    for (uint32_t i = 0; err == 0 && i < lesser->count; i++) {
        violating[i] = sched_budgets_violates(s, lesser->at[i]);
        sched_unplace_pod(s, lesser->at[i]);
    }
    err = err != 0 ? err : sched_promised_come(c, n);
    err = err != 0 ? err : sched_cycle_try(c, n, ret_verdict);
    if (err == 0 && *ret_verdict == SCHED_FITS) {
        err = victims_choose(c, n, lesser, violating, victims, harm);
    }
    sched_promised_go(c, n);
    for (uint32_t i = 0; err == 0 && i < lesser->count; i++) {
        struct sched_pod *pod = lesser->at[i];

        if (pod->node == NULL) {
            err = sched_place_pod(s, pod, n);
        }
    }
    n->changed = changed; /* It is what it was. */
    kvs_free(violating);
    return err;
}

/* ---- all nodes ---- */

struct search {
    struct sched_cycle *c;
    struct pointers lesser;
    struct pointers victims;
    struct harm best;
    struct sched_node *node; /* the best so far */
    size_t candidates;
};

/* Looks at one node, and counts why not, if it is none. */
static int search_look(struct search *r, struct sched_node *n)
{
    struct sched *s = r->c->sched;
    sched_verdict verdict = SCHED_FITS;
    struct harm harm = {0};
    int err = sched_cycle_ask(r->c, n, &verdict);

    if (err != 0 || !s->verdicts[verdict].resolvable) {
        return err;
    }
    err = lesser_collect(r->c, n, &r->lesser);
    verdict = SCHED_SAID_NO_VICTIMS;
    if (err == 0 && r->lesser.count > 0) {
        verdict = SCHED_FITS;
        err = node_simulate(r->c, n, &r->lesser, &r->victims, &harm, &verdict);
    }
    if (err != 0 || verdict != SCHED_FITS) {
        s->verdicts[verdict].count++;
        return err;
    }
    r->candidates++;
    if (r->c->class->extenders != 0 &&
        sched_candidate_add(&s->candidates, n, &r->victims, harm.violations) != 0) {
        return KVS_E_NOMEM;
    }
    if (r->node == NULL || harm_is_less(&harm, &r->best)) {
        struct pointers other = s->victims;

        r->node = n;
        r->best = harm;
        s->victims = r->victims;
        r->victims = other;
    }
    return 0;
}

/* As many nodes as are worth the effort, beginning anywhere. */
static int search_all(struct search *r, size_t n_potential)
{
    struct sched *s = r->c->sched;
    const struct sched_profile *profile = r->c->class->profile;
    size_t enough = n_potential * (size_t)profile->candidates_percentage / 100;
    size_t offset = rng_below(&s->rng, s->n_order);
    int err = 0;

    if (enough < (size_t)profile->candidates_least) {
        enough = (size_t)profile->candidates_least;
    }
    for (size_t i = 0; err == 0 && i < s->n_order && (r->node == NULL || r->candidates < enough);
         i++) {
        err = search_look(r, s->order[(offset + i) % s->n_order]);
    }
    return err != 0 ? err : sched_cycle_renew(r->c);
}

/* ---- the whole ---- */

static int preemption_say(struct sched *s, const char *text)
{
    buf_clear(&s->preemption);
    buf_append_str(&s->preemption, "preemption: ");
    buf_append_str(&s->preemption, text);
    return s->preemption.failed ? KVS_E_NOMEM : 0;
}

/* Somebody is leaving the node that the pod was promised, to make room for it. */
static int promise_is_kept(struct sched_cycle *c, bool hopeless, bool *ret_kept)
{
    struct sched_node *n = c->pod->nominated;
    sched_verdict verdict = SCHED_FITS;
    int err;

    *ret_kept = false;
    if (n == NULL || hopeless) {
        return 0;
    }
    err = sched_cycle_ask(c, n, &verdict);
    if (err != 0 || (verdict != SCHED_FITS && !c->sched->verdicts[verdict].resolvable)) {
        return err;
    }
    LIST_FOREACH(it, &n->pods)
    {
        const struct sched_pod *pod = list_entry(it, struct sched_pod, on_node);

        *ret_kept = *ret_kept || (pod->preempted && pod->class->priority < c->class->priority);
    }
    return 0;
}

static bool anybody_is_less_important(const struct sched *s, int32_t priority)
{
    for (uint32_t i = 0; i < s->priorities.capacity; i++) {
        if (s->priorities.slots[i].sum != 0 &&
            s->priorities.slots[i].key < sched_priority_key(priority)) {
            return true;
        }
    }
    return false;
}

/* Nodes that may fit once others have left, by the verdicts of the search. */
static size_t potential_count(const struct sched *s)
{
    size_t n = 0;

    for (size_t i = 1; i < s->n_verdicts; i++) {
        n += s->verdicts[i].resolvable ? s->verdicts[i].count : 0;
    }
    return n;
}

int sched_preempt(struct sched_cycle *c,
                  bool hopeless,
                  struct sched_node **ret_node,
                  bool *ret_keep)
{
    struct sched *s = c->sched;
    size_t n_potential = hopeless ? 0 : potential_count(s);
    struct search r = {.c = c};
    int err;

    *ret_node = NULL;
    *ret_keep = false;
    s->victims.count = 0;
    sched_candidates_fini(&s->candidates);
    if (c->class->never_preempts) {
        return preemption_say(s, "not eligible due to preemptionPolicy=Never.");
    }
    err = promise_is_kept(c, hopeless, ret_keep);
    if (err != 0 || *ret_keep) {
        return err != 0 ? err
                        : preemption_say(s, "not eligible due to a terminating pod on the "
                                            "nominated node.");
    }
    sched_verdicts_clear(s);
    s->verdicts[SCHED_SAID_NO_HELP].count = (uint32_t)(s->n_order - n_potential);
    if (n_potential > 0 && anybody_is_less_important(s, c->class->priority)) {
        s->verdicts[SCHED_SAID_NO_VICTIMS].count = (uint32_t)c->n_extender_refused;
        err = search_all(&r, n_potential);
        pointers_fini(&r.lesser);
        pointers_fini(&r.victims);
    } else {
        s->verdicts[SCHED_SAID_NO_VICTIMS].count = (uint32_t)n_potential;
    }
    if (err != 0) {
        return err;
    }
    if (r.node != NULL) {
        victims_sort(&s->victims);
        *ret_node = r.node;
        return 0;
    }
    err = preemption_say(s, "");
    return err != 0 ? err : sched_verdicts_print(s, &s->preemption);
}

/* ---- with extenders ---- */

int sched_candidate_add(struct pointers *candidates,
                        struct sched_node *n,
                        const struct pointers *victims,
                        int64_t violations)
{
    struct sched_candidate *candidate = kvs_calloc(1, sizeof *candidate);
    int err = 0;

    if (candidate == NULL || pointers_add(candidates, candidate) != 0) {
        kvs_free(candidate);
        return KVS_E_NOMEM;
    }
    candidate->node = n;
    candidate->violations = violations;
    for (uint32_t i = 0; err == 0 && i < victims->count; i++) {
        err = pointers_add(&candidate->victims, victims->at[i]);
    }
    victims_sort(&candidate->victims);
    return err;
}

void sched_candidates_fini(struct pointers *candidates)
{
    for (uint32_t i = 0; i < candidates->count; i++) {
        struct sched_candidate *candidate = candidates->at[i];

        pointers_fini(&candidate->victims);
        kvs_free(candidate);
    }
    pointers_fini(candidates);
}

int sched_preempt_among(struct sched *s, struct sched_node **ret_node)
{
    struct sched_candidate *best = NULL;
    struct harm least = {0};

    for (uint32_t i = 0; i < s->candidates.count; i++) {
        struct sched_candidate *candidate = s->candidates.at[i];
        struct harm harm = {.violations = candidate->violations};

        for (uint32_t j = 0; j < candidate->victims.count; j++) {
            harm_add(&harm, candidate->victims.at[j]);
        }
        if (best == NULL || harm_is_less(&harm, &least)) {
            best = candidate;
            least = harm;
        }
    }
    *ret_node = best == NULL ? NULL : best->node;
    if (best == NULL) {
        return preemption_say(s, "no candidate node for preemption");
    }
    pointers_fini(&s->victims);
    s->victims = best->victims;
    best->victims = (struct pointers){0};
    return 0;
}
