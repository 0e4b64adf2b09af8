#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/topology.h"

#include <string.h>

#include "base/assert.h"
#include "base/view.h"

/* ---- topologies ---- */

static struct sched_domain *domain_new(struct sched_topology *t)
{
    struct list *spare = list_pop_front(&t->spare);
    struct sched_domain *d;

    if (spare != NULL) {
        return list_entry(spare, struct sched_domain, node);
    }
    d = kvs_calloc(1, sizeof *d);
    if (d != NULL) {
        list_init(&d->node);
        d->id = ++t->n_domains;
    }
    return d;
}

static void domain_release(struct sched_topology *t, struct sched_domain *d)
{
    kvs_free((void *)d->value.data);
    d->value = view_make(NULL, 0);
    list_push_back(&t->spare, &d->node);
}

static int domain_get(struct sched_topology *t, struct kvs_view value, struct sched_domain **ret)
{
    struct sched_domain *d = kube_keymap_get(&t->domains, value);
    char *copy;

    if (d != NULL) {
        *ret = d;
        return 0;
    }
    d = domain_new(t);
    if (d == NULL) {
        return KVS_E_NOMEM;
    }
    copy = kvs_strndup(value.data != NULL ? value.data : "", value.len);
    d->value = view_make(copy, value.len);
    if (copy == NULL || sched_keep(&t->domains, d->value, d) != 0) {
        domain_release(t, d);
        return KVS_E_NOMEM;
    }
    *ret = d;
    return 0;
}

/* A table of its own, from the first node on that has the label. */
static int topology_use(struct sched *s, struct sched_topology *t)
{
    uint32_t *of;

    if (t->is_used) {
        return 0;
    }
    of = kvs_calloc(s->slots_max, sizeof *of);
    if (of == NULL) {
        return KVS_E_NOMEM;
    }
    t->of = of;
    t->is_used = true;
    return 0;
}

static int topology_enter(struct sched *s, struct sched_topology *t, const struct sched_node *n)
{
    const struct kube_label *label;
    struct sched_domain *d;

    if (t->key.len == 0) {
        t->of[n->slot] = n->slot + 1;
        return 0;
    }
    label = kube_label_find(n->face.labels, n->face.n_labels, t->key);
    if (label == NULL) {
        return 0;
    }
    if (topology_use(s, t) != 0 || domain_get(t, label->value, &d) != 0) {
        return KVS_E_NOMEM;
    }
    d->n_nodes++;
    t->of[n->slot] = d->id;
    return 0;
}

static void topology_leave(struct sched_topology *t, const struct sched_node *n)
{
    const struct kube_label *label;
    struct sched_domain *d;

    if (t->of[n->slot] == 0) {
        return;
    }
    if (t->key.len > 0) {
        label = kube_label_find(n->face.labels, n->face.n_labels, t->key);
        kvs_assert(label != NULL);
        d = kube_keymap_get(&t->domains, label->value);
        kvs_assert(d != NULL && d->id == t->of[n->slot] && d->n_nodes > 0);
        if (--d->n_nodes == 0) {
            (void)kube_keymap_remove(&t->domains, d->value);
            domain_release(t, d);
        }
    }
    t->of[n->slot] = 0;
}

static int topology_fill(struct sched *s, struct sched_topology *t)
{
    for (size_t i = 0; i < s->n_slots; i++) {
        if (s->slots[i] != NULL && s->slots[i]->exists && topology_enter(s, t, s->slots[i]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

int sched_topology_get(struct sched *s, struct kvs_view key, struct sched_topology **ret_topology)
{
    struct sched_topology *t = kube_keymap_get(&s->topology_keys, key);

    if (t != NULL) {
        t->refs++;
        *ret_topology = t;
        return 0;
    }
    t = kvs_calloc(1, sizeof *t);
    if (t == NULL) {
        return KVS_E_NOMEM;
    }
    t->refs = 1;
    t->of = s->nowhere;
    list_init(&t->node);
    list_init(&t->spare);
    kube_keymap_init(&t->domains);
    t->key = view_make(kvs_strndup(key.len > 0 ? key.data : "", key.len), key.len);
    if (t->key.data == NULL || sched_keep(&s->topology_keys, t->key, t) != 0) {
        kvs_free((void *)t->key.data);
        kvs_free(t);
        return KVS_E_NOMEM;
    }
    list_push_front(&s->topologies, &t->node);
    /* Each node is a domain of the topology without a key: it is in use from the start. */
    if ((key.len == 0 && topology_use(s, t) != 0) || topology_fill(s, t) != 0) {
        sched_topology_unref(s, t);
        return KVS_E_NOMEM;
    }
    *ret_topology = t;
    return 0;
}

void sched_topology_unref(struct sched *s, struct sched_topology *t)
{
    struct kube_keymap_at at = {0};
    struct sched_domain *d;
    struct list *spare;

    if (t == NULL || --t->refs > 0) {
        return;
    }
    while ((d = kube_keymap_next(&t->domains, &at, NULL)) != NULL) {
        kvs_free((void *)d->value.data);
        kvs_free(d);
    }
    while ((spare = list_pop_front(&t->spare)) != NULL) {
        kvs_free(list_entry(spare, struct sched_domain, node));
    }
    list_remove(&t->node);
    (void)kube_keymap_remove(&s->topology_keys, t->key);
    kube_keymap_fini(&t->domains);
    kvs_free((void *)t->key.data);
    kvs_free(t->is_used ? t->of : NULL);
    kvs_free(t);
}

/* ---- sets of nodes ---- */

static bool nodeset_wants(const struct sched_nodeset *set, const struct sched_node *n)
{
    for (size_t i = 0; i < set->n_topologies; i++) {
        if (sched_domain_of(set->topologies[i], n) == 0) {
            return false;
        }
    }
    return (!set->by_affinity || kube_needs_match(set->needs, &n->face)) &&
           (!set->by_taints || kube_needs_refused_by(set->needs, &n->face) == NULL);
}

static int nodeset_count(struct sched_nodeset *set, const struct sched_node *n, int64_t amount)
{
    for (size_t i = 0; i < set->n_topologies; i++) {
        if (tally_add(&set->domains[i], sched_domain_of(set->topologies[i], n), amount) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

static int nodeset_enter(struct sched_nodeset *set, const struct sched_node *n)
{
    set->has[n->slot] = nodeset_wants(set, n);
    return set->has[n->slot] ? nodeset_count(set, n, 1) : 0;
}

static int nodeset_key(struct kube_needs *needs,
                       bool by_affinity,
                       bool by_taints,
                       struct sched_topology *const *topologies,
                       size_t n_topologies,
                       struct buf *to)
{
    buf_clear(to);
    buf_printf(to, "%d%d\n", by_affinity, by_taints);
    for (size_t i = 0; i < n_topologies; i++) {
        buf_append_view(to, topologies[i]->key);
        buf_append_u8(to, '\n');
    }
    buf_append_view(to, by_affinity ? needs->text : view_make(NULL, 0));
    buf_append_u8(to, '\n');
    buf_append_view(to, by_taints ? needs->taints_text : view_make(NULL, 0));
    return to->failed ? KVS_E_NOMEM : 0;
}

static int nodeset_fill(struct sched *s, struct sched_nodeset *set)
{
    for (size_t i = 0; i < s->n_slots; i++) {
        if (s->slots[i] != NULL && s->slots[i]->exists && nodeset_enter(set, s->slots[i]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

int sched_nodeset_get(struct sched *s,
                      struct kube_needs *needs,
                      bool by_affinity,
                      bool by_taints,
                      struct sched_topology *const *topologies,
                      size_t n_topologies,
                      struct sched_nodeset **ret_nodes)
{
    struct sched_nodeset *set;
    int err = nodeset_key(needs, by_affinity, by_taints, topologies, n_topologies, &s->scratch);

    if (err != 0) {
        return err;
    }
    LIST_FOREACH(it, &s->nodesets)
    {
        set = list_entry(it, struct sched_nodeset, node);
        if (view_equal(set->key, buf_view(&s->scratch))) {
            set->refs++;
            *ret_nodes = set;
            return 0;
        }
    }
    set = kvs_calloc(1, sizeof *set);
    if (set == NULL) {
        return KVS_E_NOMEM;
    }
    set->refs = 1;
    list_push_front(&s->nodesets, &set->node);
    set->needs = kube_needs_ref(needs);
    set->by_affinity = by_affinity;
    set->by_taints = by_taints;
    set->key = view_make(kvs_strndup((char *)s->scratch.data, s->scratch.len), s->scratch.len);
    set->has = kvs_calloc(s->slots_max, 1);
    set->domains = kvs_calloc(n_topologies, sizeof *set->domains);
    set->topologies = kvs_calloc(n_topologies, sizeof(void *));
    if (set->key.data == NULL || set->has == NULL || set->domains == NULL ||
        set->topologies == NULL) {
        sched_nodeset_unref(s, set);
        return KVS_E_NOMEM;
    }
    for (; set->n_topologies < n_topologies; set->n_topologies++) {
        set->topologies[set->n_topologies] = topologies[set->n_topologies];
        topologies[set->n_topologies]->refs++;
    }
    if (nodeset_fill(s, set) != 0) {
        sched_nodeset_unref(s, set);
        return KVS_E_NOMEM;
    }
    *ret_nodes = set;
    return 0;
}

void sched_nodeset_unref(struct sched *s, struct sched_nodeset *set)
{
    if (set == NULL || --set->refs > 0) {
        return;
    }
    for (size_t i = 0; i < set->n_topologies; i++) {
        tally_fini(&set->domains[i]);
        sched_topology_unref(s, set->topologies[i]);
    }
    list_remove(&set->node);
    kube_needs_unref(set->needs);
    kvs_free((void *)set->key.data);
    kvs_free(set->has);
    kvs_free(set->domains);
    kvs_free(set->topologies);
    kvs_free(set);
}

const struct tally *sched_nodeset_domains(const struct sched_nodeset *set,
                                          const struct sched_topology *t)
{
    for (size_t i = 0; i < set->n_topologies; i++) {
        if (set->topologies[i] == t) {
            return &set->domains[i];
        }
    }
    return NULL;
}

/* ---- nodes come and go ---- */

int sched_topology_enter(struct sched *s, const struct sched_node *n)
{
    LIST_FOREACH(it, &s->topologies)
    {
        if (topology_enter(s, list_entry(it, struct sched_topology, node), n) != 0) {
            return KVS_E_NOMEM;
        }
    }
    LIST_FOREACH(it, &s->nodesets)
    {
        if (nodeset_enter(list_entry(it, struct sched_nodeset, node), n) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

void sched_topology_leave(struct sched *s, const struct sched_node *n)
{
    LIST_FOREACH(it, &s->nodesets)
    {
        struct sched_nodeset *set = list_entry(it, struct sched_nodeset, node);

        if (set->has[n->slot]) {
            sched_ignore(nodeset_count(set, n, -1)); /* Taking away needs no memory. */
            set->has[n->slot] = false;
        }
    }
    LIST_FOREACH(it, &s->topologies)
    {
        topology_leave(list_entry(it, struct sched_topology, node), n);
    }
}

/* A table by slot, with zeroes for the new ones. KVS_E_NOMEM leaves it as it was. */
static int table_grow(void **table, size_t size, size_t n, size_t max)
{
    char *grown = kvs_realloc(*table, max * size);

    if (grown == NULL) {
        return KVS_E_NOMEM;
    }
    memset(grown + n * size, 0, (max - n) * size);
    *table = grown;
    return 0;
}

int sched_topology_reserve(struct sched *s, size_t slots_max)
{
    void *table = s->nowhere;

    if (table_grow(&table, sizeof *s->nowhere, s->slots_max, slots_max) != 0) {
        return KVS_E_NOMEM;
    }
    s->nowhere = table;
    LIST_FOREACH(it, &s->topologies)
    {
        struct sched_topology *t = list_entry(it, struct sched_topology, node);

        table = t->of;
        if (t->is_used && table_grow(&table, sizeof *t->of, s->slots_max, slots_max) != 0) {
            return KVS_E_NOMEM;
        }
        t->of = t->is_used ? table : s->nowhere;
    }
    LIST_FOREACH(it, &s->nodesets)
    {
        struct sched_nodeset *set = list_entry(it, struct sched_nodeset, node);

        table = set->has;
        if (table_grow(&table, sizeof *set->has, s->slots_max, slots_max) != 0) {
            return KVS_E_NOMEM;
        }
        set->has = table;
    }
    return 0;
}
