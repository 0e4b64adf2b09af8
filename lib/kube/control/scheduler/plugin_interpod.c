/* InterPodAffinity: pods that want to be near others, or far from them; and what the others have to
 * say about that. */
#include "kube/control/scheduler/config.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/rules.h"
#include "kube/control/scheduler/topology.h"
#include "kube/control/scheduler/verdict.h"

static int interpod_begin(struct sched_cycle *c, sched_verdict *ret_verdict, bool *ret_idle)
{
    const struct sched_rules *r = &c->class->rules;

    (void)ret_verdict;
    *ret_idle = r->n_near + r->n_apart == 0;
    c->nobody_near = true;
    for (size_t i = 0; i < r->n_near; i++) {
        c->nobody_near = c->nobody_near && r->near[i]->tally.count == 0;
    }
    for (uint32_t i = 0; i < r->terms.count; i++) {
        const struct sched_term *t = r->terms.at[i];

        *ret_idle = *ret_idle && t->against.count == 0;
    }
    return 0;
}

/* The first of a group that wants to be together may go anywhere. */
static bool near_holds(const struct sched_cycle *c, const struct sched_node *n)
{
    const struct sched_rules *r = &c->class->rules;
    bool found = true;

    for (size_t i = 0; i < r->n_near; i++) {
        uint32_t domain = sched_domain_of(r->near[i]->topology, n);

        if (domain == 0) {
            return false;
        }
        found = found && tally_get(&r->near[i]->tally, domain) > 0;
    }
    return found || (c->nobody_near && r->near_self);
}

static int
interpod_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    const struct sched_rules *r = &c->class->rules;

    if (r->n_near > 0 && !near_holds(c, n)) {
        *ret_verdict = SCHED_SAID_NEAR;
        return 0;
    }
    for (size_t i = 0; i < r->n_apart; i++) {
        uint32_t domain = sched_domain_of(r->apart[i]->topology, n);

        if (domain != 0 && tally_get(&r->apart[i]->tally, domain) > 0) {
            *ret_verdict = SCHED_SAID_APART;
            return 0;
        }
    }
    for (uint32_t i = 0; i < r->terms.count; i++) {
        const struct sched_term *t = r->terms.at[i];

        if (t->against.count > 0 && tally_get(&t->against, sched_domain_of(t->topology, n)) > 0) {
            *ret_verdict = SCHED_SAID_OTHERS;
            return 0;
        }
    }
    return 0;
}

static int interpod_rank(struct sched_cycle *c, bool *ret_idle)
{
    const struct sched_rules *r = &c->class->rules;

    *ret_idle = true;
    if (r->n_wishes == 0 && c->class->profile->ignores_preferences_of_others) {
        return 0;
    }
    for (size_t i = 0; i < r->n_wishes; i++) {
        *ret_idle = *ret_idle && r->wishes[i]->tally.count == 0;
    }
    for (uint32_t i = 0; i < r->terms.count; i++) {
        const struct sched_term *t = r->terms.at[i];

        *ret_idle = *ret_idle && t->wishes.count == 0 && t->near.count == 0;
    }
    return 0;
}

static int64_t interpod_score(const struct sched_cycle *c, const struct sched_node *n)
{
    const struct sched_rules *r = &c->class->rules;
    int64_t sum = 0;

    for (size_t i = 0; i < r->n_wishes; i++) {
        uint32_t domain = sched_domain_of(r->wishes[i]->topology, n);

        sum += domain != 0 ? r->weights[i] * tally_get(&r->wishes[i]->tally, domain) : 0;
    }
    for (uint32_t i = 0; i < r->terms.count; i++) {
        const struct sched_term *t = r->terms.at[i];
        uint32_t domain = sched_domain_of(t->topology, n);

        if (domain != 0 && t->wishes.count > 0) {
            sum += tally_get(&t->wishes, domain);
        }
        if (domain != 0 && t->near.count > 0) {
            sum += c->class->profile->hard_affinity_weight * tally_get(&t->near, domain);
        }
    }
    return sum;
}

static void interpod_finish(const struct sched_cycle *c, int64_t *scores)
{
    int64_t least = INT64_MAX;
    int64_t most = INT64_MIN;

    for (size_t i = 0; i < c->n_nodes; i++) {
        least = scores[i] < least ? scores[i] : least;
        most = scores[i] > most ? scores[i] : most;
    }
    for (size_t i = 0; i < c->n_nodes; i++) {
        scores[i] = most > least
                        ? (int64_t)(100 * ((double)(scores[i] - least) / (double)(most - least)))
                        : 0;
    }
}

const struct sched_plugin sched_plugin_interpod = {
    .normalize = SCHED_BY_ITSELF,
    .begin = interpod_begin,
    .filter = interpod_filter,
    .rank = interpod_rank,
    .score = interpod_score,
    .finish = interpod_finish,
};
