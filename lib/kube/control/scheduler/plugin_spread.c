/* PodTopologySpread: equal pods are spread over domains, strictly or as well as possible. */
#include <math.h>
#include <string.h>

#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/cycle.h"
#include "kube/control/scheduler/plugin.h"
#include "kube/control/scheduler/rules.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/topology.h"
#include "kube/control/scheduler/verdict.h"

/* ---- required ---- */

static int spread_begin(struct sched_cycle *c, sched_verdict *ret_verdict, bool *ret_idle)
{
    struct sched_rules *r = &c->class->rules;

    (void)ret_verdict;
    *ret_idle = r->n_hard == 0;
    for (size_t i = 0; i < r->n_hard; i++) {
        struct sched_balance *b = &r->hard[i];
        const struct tally *pods = &b->counter->tally;
        bool has_empty = pods->count < b->domains->count;

        b->least = has_empty || b->domains->count < b->min_domains ? 0 : tally_min(pods);
    }
    return 0;
}

static int
spread_filter(struct sched_cycle *c, const struct sched_node *n, sched_verdict *ret_verdict)
{
    const struct sched_rules *r = &c->class->rules;

    for (size_t i = 0; i < r->n_hard; i++) {
        const struct sched_balance *b = &r->hard[i];
        uint32_t domain = sched_domain_of(b->counter->topology, n);

        if (domain == 0) {
            *ret_verdict = SCHED_SAID_SPREAD_LABEL;
            return 0;
        }
        if (tally_get(&b->counter->tally, domain) + b->self - b->least > b->max_skew) {
            *ret_verdict = SCHED_SAID_SPREAD;
            return 0;
        }
    }
    return 0;
}

/* ---- preferred ---- */

/* A node without one of the labels has no score, if the pod has said so itself. */
static bool spread_ignores(const struct sched_rules *r, const struct sched_node *n)
{
    return r->all_topologies && !r->soft[0].nodes->has[n->slot];
}

/* How many domains the nodes are in that come into question. */
static int domains_count(struct sched_cycle *c, const struct sched_balance *b, uint32_t *ret_count)
{
    struct tally *seen = &c->sched->seen;

    if (b->each_node) {
        *ret_count = (uint32_t)(c->n_nodes - c->n_ignored);
        return 0;
    }
    if (seen->count > 0) {
        memset(seen->slots, 0, seen->capacity * sizeof *seen->slots);
        seen->count = 0;
    }
    for (size_t i = 0; i < c->n_nodes; i++) {
        uint32_t domain = sched_domain_of(b->counter->topology, c->nodes[i]);

        if (!spread_ignores(&c->class->rules, c->nodes[i]) && tally_get(seen, domain) == 0 &&
            tally_add(seen, domain, 1) != 0) {
            return KVS_E_NOMEM;
        }
    }
    *ret_count = seen->count;
    return 0;
}

static int spread_rank(struct sched_cycle *c, bool *ret_idle)
{
    struct sched_rules *r = &c->class->rules;

    *ret_idle = r->n_soft == 0;
    c->n_ignored = 0;
    for (size_t i = 0; i < c->n_nodes && r->n_soft > 0; i++) {
        c->n_ignored += spread_ignores(r, c->nodes[i]);
    }
    for (size_t i = 0; i < r->n_soft; i++) {
        uint32_t count;
        int err = domains_count(c, &r->soft[i], &count);

        if (err != 0) {
            return err;
        }
        /* Few domains have many pods each, which should not outweigh the others. */
        r->soft[i].weight = log((double)count + 2);
    }
    return 0;
}

#define SPREAD_IGNORED (-1)

static int64_t spread_score(const struct sched_cycle *c, const struct sched_node *n)
{
    const struct sched_rules *r = &c->class->rules;
    double score = 0;

    if (spread_ignores(r, n)) {
        return SPREAD_IGNORED;
    }
    for (size_t i = 0; i < r->n_soft; i++) {
        const struct sched_balance *b = &r->soft[i];

        if (b->nodes->has[n->slot]) {
            int64_t pods = tally_get(&b->counter->tally, sched_domain_of(b->counter->topology, n));

            score += (double)pods * b->weight + (double)(b->max_skew - 1);
        }
    }
    return llround(score);
}

static void spread_finish(const struct sched_cycle *c, int64_t *scores)
{
    int64_t least = INT64_MAX;
    int64_t most = 0;

    for (size_t i = 0; i < c->n_nodes; i++) {
        if (scores[i] != SPREAD_IGNORED) {
            least = scores[i] < least ? scores[i] : least;
            most = scores[i] > most ? scores[i] : most;
        }
    }
    for (size_t i = 0; i < c->n_nodes; i++) {
        if (scores[i] == SPREAD_IGNORED) {
            scores[i] = 0;
        } else {
            scores[i] = most == 0 ? 100 : 100 * (most + least - scores[i]) / most;
        }
    }
}

const struct sched_plugin sched_plugin_spread = {
    .normalize = SCHED_BY_ITSELF,
    .begin = spread_begin,
    .filter = spread_filter,
    .rank = spread_rank,
    .score = spread_score,
    .finish = spread_finish,
};
