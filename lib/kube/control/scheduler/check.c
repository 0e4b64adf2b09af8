/* Whether what is kept up to date step by step is what the pods that are there add up to. */
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/topology.h"

static void check_same_tally(const struct tally *kept, const struct tally *counted)
{
    kvs_assert(kept->count == counted->count);
    for (uint32_t i = 0; i < counted->capacity; i++) {
        const struct tally_slot *slot = &counted->slots[i];

        kvs_assert(slot->sum == 0 || tally_get(kept, slot->key) == slot->sum);
    }
}

static bool counter_wants(const struct sched_counter *c, const struct sched_pod *pod)
{
    struct sched_who who = sched_class_who(pod->class);

    for (size_t i = 0; i < c->n_selectors; i++) {
        if (!sched_selector_matches(c->selectors[i], &who)) {
            return false;
        }
    }
    return (!c->living || !pod->deleting) && (c->nodes == NULL || c->nodes->has[pod->node->slot]);
}

static void check_add(struct tally *t, uint32_t domain, int64_t n)
{
    int err = tally_add(t, domain, n);

    kvs_assert(err == 0);
}

static void check_counter(const struct sched *s, const struct sched_counter *c)
{
    struct kube_keymap_at at = {0};
    struct tally counted = {0};
    struct sched_pod *pod;

    while ((pod = kube_keymap_next(&s->pods, &at, NULL)) != NULL) {
        uint32_t domain = pod->node != NULL ? sched_domain_of(c->topology, pod->node) : 0;

        if (domain != 0 && counter_wants(c, pod)) {
            check_add(&counted, domain, 1);
        }
    }
    check_same_tally(&c->tally, &counted);
    tally_fini(&counted);
}

static void term_sum(const struct sched_term *t,
                     const struct sched_pod *pod,
                     struct tally *against,
                     struct tally *near,
                     struct tally *wishes)
{
    uint32_t domain = sched_domain_of(t->topology, pod->node);

    for (size_t i = 0; i < pod->class->n_wishes && domain != 0; i++) {
        const struct sched_wish *w = &pod->class->wishes[i];
        int64_t weight = w->kind == SCHED_DISLIKES ? -w->weight : w->weight;

        if (w->term == t && w->kind == SCHED_NEAR) {
            check_add(near, domain, weight);
        } else if (w->term == t) {
            check_add(w->kind == SCHED_APART ? against : wishes, domain, weight);
        }
    }
}

static void check_term(const struct sched *s, const struct sched_term *t)
{
    struct kube_keymap_at at = {0};
    struct tally against = {0};
    struct tally near = {0};
    struct tally wishes = {0};
    struct sched_pod *pod;

    while ((pod = kube_keymap_next(&s->pods, &at, NULL)) != NULL) {
        if (pod->node != NULL) {
            term_sum(t, pod, &against, &near, &wishes);
        }
    }
    check_same_tally(&t->against, &against);
    check_same_tally(&t->wishes, &wishes);
    check_same_tally(&t->near, &near);
    tally_fini(&near);
    tally_fini(&against);
    tally_fini(&wishes);
}

/* Each node is in the domain of its label, and in the sets that want it. */
static void check_places(const struct sched *s, const struct sched_node *n)
{
    LIST_FOREACH(it, &s->topologies)
    {
        const struct sched_topology *t = list_entry(it, struct sched_topology, node);
        const struct kube_label *label = kube_label_find(n->face.labels, n->face.n_labels, t->key);
        const struct sched_domain *d =
            label != NULL ? kube_keymap_get(&t->domains, label->value) : NULL;

        kvs_assert(t->key.len == 0 || t->of[n->slot] == (d != NULL ? d->id : 0));
    }
    LIST_FOREACH(it, &s->nodesets)
    {
        const struct sched_nodeset *set = list_entry(it, struct sched_nodeset, node);

        for (size_t i = 0; i < set->n_topologies && set->has[n->slot]; i++) {
            uint32_t domain = sched_domain_of(set->topologies[i], n);

            kvs_assert(domain != 0 && tally_get(&set->domains[i], domain) > 0);
        }
    }
}

static void check_amounts(const struct sched_node *n)
{
    int64_t used[SCHED_AMOUNT_COUNT] = {0};
    size_t n_ports = 0;
    int64_t count = 0;

    LIST_FOREACH(it, &n->pods)
    {
        const struct sched_pod *pod = list_entry(it, struct sched_pod, on_node);

        kvs_assert(pod->node == n);
        for (size_t i = 0; i < SCHED_AMOUNT_COUNT; i++) {
            used[i] += pod->class->request[i];
        }
        n_ports += pod->class->n_ports;
        count++;
    }
    kvs_assert(memcmp(used, n->used, sizeof used) == 0);
    kvs_assert(count == n->n_pods && n_ports == n->n_ports);
}

void sched_check(struct sched *s)
{
    struct kube_keymap_at at = {0};
    struct sched_counter *c;
    struct sched_term *t;

    while ((c = kube_keymap_next(&s->counter_keys, &at, NULL)) != NULL) {
        check_counter(s, c);
    }
    at = (struct kube_keymap_at){0};
    while ((t = kube_keymap_next(&s->term_keys, &at, NULL)) != NULL) {
        check_term(s, t);
    }
    for (size_t i = 0; i < s->n_slots; i++) {
        if (s->slots[i] != NULL) {
            check_amounts(s->slots[i]);
        }
        if (s->slots[i] != NULL && s->slots[i]->exists) {
            check_places(s, s->slots[i]);
        }
    }
}
