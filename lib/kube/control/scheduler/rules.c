#include "kube/control/scheduler/rules.h"

#include "kube/control/scheduler/config.h"
#include "base/view.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/related.h"
#include "kube/control/scheduler/topology.h"

#define HOSTNAME "kubernetes.io/hostname"
#define ZONE     "topology.kubernetes.io/zone"

/* ---- affinity ---- */

static int counter_for(struct sched *s,
                       struct sched_selector *const *selectors,
                       size_t n,
                       struct kvs_view key,
                       struct sched_counter **ret_counter)
{
    struct sched_topology *t;
    int err = sched_topology_get(s, key, &t);

    if (err == 0) {
        err = sched_counter_get(s, selectors, n, t, NULL, false, ret_counter);
        sched_topology_unref(s, t);
    }
    return err;
}

/* Required affinity is about pods that match all of its terms together. */
static int
near_prepare(struct sched *s, struct sched_class *class, struct sched_selector **selectors)
{
    struct sched_who who = sched_class_who(class);
    struct sched_rules *r = &class->rules;
    size_t n = 0;

    r->near_self = true;
    for (size_t i = 0; i < class->n_wishes; i++) {
        if (class->wishes[i].kind == SCHED_NEAR) {
            selectors[n++] = class->wishes[i].selector;
            r->near_self = r->near_self && sched_selector_matches(selectors[n - 1], &who);
        }
    }
    for (size_t i = 0; i < class->n_wishes; i++) {
        if (class->wishes[i].kind != SCHED_NEAR) {
            continue;
        }
        if (counter_for(s, selectors, n, class->wishes[i].topology, &r->near[r->n_near]) != 0) {
            return KVS_E_NOMEM;
        }
        r->n_near++;
    }
    return 0;
}

static int wish_prepare(struct sched *s, struct sched_wish *w, struct sched_rules *r)
{
    struct sched_counter *counter;

    if (w->kind == SCHED_NEAR) {
        return 0;
    }
    if (counter_for(s, &w->selector, 1, w->topology, &counter) != 0) {
        return KVS_E_NOMEM;
    }
    if (w->kind == SCHED_APART) {
        r->apart[r->n_apart++] = counter;
    } else {
        r->weights[r->n_wishes] = w->kind == SCHED_LIKES ? w->weight : -w->weight;
        r->wishes[r->n_wishes++] = counter;
    }
    return 0;
}

static int affinity_prepare(struct sched *s, struct sched_class *class)
{
    struct sched_rules *r = &class->rules;
    size_t n = class->n_wishes;
    struct sched_selector **selectors = arena_calloc(&class->arena, n, sizeof(void *));

    r->near = arena_calloc(&class->arena, n, sizeof(void *));
    r->apart = arena_calloc(&class->arena, n, sizeof(void *));
    r->wishes = arena_calloc(&class->arena, n, sizeof(void *));
    r->weights = arena_calloc(&class->arena, n, sizeof *r->weights);
    if (selectors == NULL || r->near == NULL || r->apart == NULL || r->wishes == NULL ||
        r->weights == NULL || near_prepare(s, class, selectors) != 0) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < n; i++) {
        if (wish_prepare(s, &class->wishes[i], r) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

/* ---- spreading ---- */

static void balance_fini(struct sched *s, struct sched_balance *b)
{
    sched_counter_unref(s, b->counter);
    sched_nodeset_unref(s, b->nodes);
}

static void balances_free(struct sched *s, struct sched_balance **balances, size_t *n)
{
    for (size_t i = 0; i < *n; i++) {
        balance_fini(s, &(*balances)[i]);
    }
    kvs_free(*balances);
    *balances = NULL;
    *n = 0;
}

/* One constraint, which counts on nodes that have all the `topologies`. */
static int balance_make(struct sched *s,
                        struct sched_class *class,
                        const struct sched_spread *spread,
                        struct sched_topology *const *topologies,
                        size_t n_topologies,
                        struct sched_balance *b)
{
    struct sched_who who = sched_class_who(class);
    struct sched_topology *t;
    int err;

    b->max_skew = spread->max_skew;
    b->min_domains = spread->min_domains;
    b->self = sched_selector_matches(spread->selector, &who);
    /* A preference for few pods on a node looks at each node, whatever it is called. */
    b->each_node = !spread->required && view_equal_str(spread->topology, HOSTNAME);
    err = sched_nodeset_get(s, class->needs, spread->by_affinity, spread->by_taints, topologies,
                            n_topologies, &b->nodes);
    if (err != 0) {
        return err;
    }
    err = sched_topology_get(s, b->each_node ? view_make("", 0) : spread->topology, &t);
    if (err != 0) {
        return err;
    }
    b->domains = sched_nodeset_domains(b->nodes, t);
    err = sched_counter_get(s, &spread->selector, 1, t, b->each_node ? NULL : b->nodes, true,
                            &b->counter);
    sched_topology_unref(s, t);
    return err;
}

/* All constraints of one kind. */
static int balances_make(struct sched *s,
                         struct sched_class *class,
                         const struct sched_spread *spreads,
                         size_t n_spreads,
                         bool required,
                         bool all_topologies,
                         struct sched_balance **ret_balances,
                         size_t *ret_n)
{
    struct sched_topology **topologies = kvs_calloc(n_spreads, sizeof(void *));
    struct sched_balance *balances = kvs_calloc(n_spreads, sizeof *balances);
    size_t n_topologies = 0;
    size_t n = 0;
    int err = topologies == NULL || balances == NULL ? KVS_E_NOMEM : 0;

    for (size_t i = 0; err == 0 && i < n_spreads; i++) {
        if (spreads[i].required == required) {
            err = sched_topology_get(s, spreads[i].topology, &topologies[n_topologies]);
            n_topologies += err == 0;
        }
    }
    for (size_t i = 0; err == 0 && i < n_spreads; i++) {
        if (spreads[i].required == required) {
            /* Else each constraint counts on the nodes that have its own label. */
            err = balance_make(s, class, &spreads[i], all_topologies ? topologies : &topologies[n],
                               all_topologies ? n_topologies : 1, &balances[n]);
            n++;
        }
    }
    for (size_t i = 0; i < n_topologies; i++) {
        sched_topology_unref(s, topologies[i]);
    }
    kvs_free(topologies);
    if (err != 0) {
        balances_free(s, &balances, &n);
        return err;
    }
    *ret_balances = balances;
    *ret_n = n;
    return 0;
}

/* Pods that say nothing about it are spread by what owns them, as the profile says. */
static int defaults_make(struct sched *s, struct sched_class *class)
{
    static const struct sched_spread system[] = {
        {.topology = VIEW_LITERAL(HOSTNAME), .max_skew = 3, .min_domains = 1, .by_affinity = true},
        {.topology = VIEW_LITERAL(ZONE), .max_skew = 5, .min_domains = 1, .by_affinity = true},
    };
    const struct sched_profile *p = class->profile;
    struct sched_rules *r = &class->rules;
    size_t n = p->system_spreads ? ARRAY_LEN(system) : p->n_spreads;
    struct sched_spread *spreads = kvs_calloc(n, sizeof *spreads);
    struct sched_selector *selector = NULL;
    struct sched_rules old = *r;
    int err = spreads == NULL ? KVS_E_NOMEM : sched_owners_select(s, class, &selector);

    r->hard = r->soft = NULL;
    r->n_hard = r->n_soft = 0;
    if (err == 0 && selector != NULL) {
        for (size_t i = 0; i < n; i++) {
            spreads[i] = p->system_spreads ? system[i] : p->spreads[i];
            spreads[i].selector = selector;
        }
        err = balances_make(s, class, spreads, n, true, true, &r->hard, &r->n_hard);
        if (err == 0) {
            err =
                balances_make(s, class, spreads, n, false, r->all_topologies, &r->soft, &r->n_soft);
        }
        sched_selector_unref(selector);
    }
    /* The old ones last: counters that stay in use need not be counted again. */
    balances_free(s, &old.hard, &old.n_hard);
    balances_free(s, &old.soft, &old.n_soft);
    kvs_free(spreads);
    return err;
}

/* ---- the whole ---- */

int sched_rules_prepare(struct sched *s, struct sched_class *class)
{
    struct sched_rules *r = &class->rules;
    int err;

    if (!r->ready) {
        if (affinity_prepare(s, class) != 0 ||
            balances_make(s, class, class->spreads, class->n_spreads, true, true, &r->hard,
                          &r->n_hard) != 0 ||
            balances_make(s, class, class->spreads, class->n_spreads, false, true, &r->soft,
                          &r->n_soft) != 0) {
            return KVS_E_NOMEM;
        }
        r->all_topologies = class->has_spreads || !class->profile->system_spreads;
        r->ready = true;
        r->made = UINT64_MAX;
        if (sched_terms_meet(s, class) != 0) {
            return KVS_E_NOMEM;
        }
    }
    if (class->has_spreads || r->made == class->namespace->owners_changed) {
        return 0;
    }
    err = defaults_make(s, class);
    if (err == 0) {
        r->made = class->namespace->owners_changed;
    }
    return err;
}

void sched_rules_fini(struct sched *s, struct sched_class *class)
{
    struct sched_rules *r = &class->rules;

    for (size_t i = 0; i < r->n_near; i++) {
        sched_counter_unref(s, r->near[i]);
    }
    for (size_t i = 0; i < r->n_apart; i++) {
        sched_counter_unref(s, r->apart[i]);
    }
    for (size_t i = 0; i < r->n_wishes; i++) {
        sched_counter_unref(s, r->wishes[i]);
    }
    balances_free(s, &r->hard, &r->n_hard);
    balances_free(s, &r->soft, &r->n_soft);
    pointers_fini(&r->terms);
    *r = (struct sched_rules){0};
}

static bool rules_use(const struct sched_rules *r, const struct sched_counter *c)
{
    for (size_t i = 0; i < r->n_near; i++) {
        if (r->near[i] == c) {
            return true;
        }
    }
    for (size_t i = 0; i < r->n_apart; i++) {
        if (r->apart[i] == c) {
            return true;
        }
    }
    for (size_t i = 0; i < r->n_hard; i++) {
        if (r->hard[i].counter == c) {
            return true;
        }
    }
    return false;
}

bool sched_rules_concern(const struct sched_class *class, const struct sched_class *other)
{
    for (uint32_t i = 0; i < other->counters.count; i++) {
        if (rules_use(&class->rules, other->counters.at[i])) {
            return true;
        }
    }
    for (uint32_t i = 0; i < class->rules.terms.count; i++) {
        for (size_t j = 0; j < other->n_wishes; j++) {
            if (other->wishes[j].kind == SCHED_APART &&
                other->wishes[j].term == class->rules.terms.at[i]) {
                return true;
            }
        }
    }
    return false;
}
