#include "kube/control/scheduler/counter.h"

#include "base/view.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/pod.h"
#include "kube/control/scheduler/pointers.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/topology.h"

static bool counter_matches(const struct sched_counter *c, const struct sched_class *class)
{
    struct sched_who who = sched_class_who(class);

    for (size_t i = 0; i < c->n_selectors; i++) {
        if (!sched_selector_matches(c->selectors[i], &who)) {
            return false;
        }
    }
    return true;
}

static int counter_count(struct sched_counter *c, const struct sched_pod *pod, int64_t amount)
{
    uint32_t domain = sched_domain_of(c->topology, pod->node);

    if (domain == 0 || (c->living && pod->deleting) ||
        (c->nodes != NULL && !c->nodes->has[pod->node->slot])) {
        return 0;
    }
    return tally_add(&c->tally, domain, amount);
}

/* Counts the pods of a class if they are meant. */
static int counter_meet(struct sched_counter *c, struct sched_class *class)
{
    if (!sched_bits_may_match(c->selector_bits, class->label_bits) || !counter_matches(c, class)) {
        return 0;
    }
    if (pointers_add(&class->counters, c) != 0) {
        return KVS_E_NOMEM;
    }
    LIST_FOREACH(it, &class->pods)
    {
        if (counter_count(c, list_entry(it, struct sched_pod, in_class), 1) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

static int counter_meet_class(void *ctx, struct sched_class *class)
{
    return counter_meet(ctx, class);
}

static int counter_leave_class(void *ctx, struct sched_class *class)
{
    struct sched_counter *c = ctx;

    if (sched_bits_may_match(c->selector_bits, class->label_bits)) {
        pointers_remove(&class->counters, c);
    }
    return 0;
}

static int counter_key(struct sched_selector *const *selectors,
                       size_t n_selectors,
                       const struct sched_topology *topology,
                       const struct sched_nodeset *nodes,
                       bool living,
                       struct buf *to)
{
    buf_clear(to);
    buf_printf(to, "%d %p ", living, (const void *)nodes);
    buf_append_view(to, topology->key);
    for (size_t i = 0; i < n_selectors; i++) {
        buf_append_u8(to, '\n');
        buf_append_view(to, buf_view(&selectors[i]->text));
    }
    return to->failed ? KVS_E_NOMEM : 0;
}

int sched_counter_get(struct sched *s,
                      struct sched_selector *const *selectors,
                      size_t n_selectors,
                      struct sched_topology *topology,
                      struct sched_nodeset *nodes,
                      bool living,
                      struct sched_counter **ret_counter)
{
    struct sched_namespace *scope;
    struct sched_counter *c;

    if (counter_key(selectors, n_selectors, topology, nodes, living, &s->scratch) != 0) {
        return KVS_E_NOMEM;
    }
    c = kube_keymap_get(&s->counter_keys, buf_view(&s->scratch));
    if (c != NULL) {
        c->refs++;
        *ret_counter = c;
        return 0;
    }
    c = kvs_calloc(1, sizeof *c);
    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    c->refs = 1;
    list_init(&c->node);
    c->topology = topology;
    topology->refs++;
    c->nodes = nodes;
    if (nodes != NULL) {
        nodes->refs++;
    }
    c->living = living;
    c->key = view_make(kvs_strndup((char *)s->scratch.data, s->scratch.len), s->scratch.len);
    c->selectors = kvs_calloc(n_selectors, sizeof(void *));
    if (c->key.data == NULL || c->selectors == NULL) {
        sched_counter_unref(s, c);
        return KVS_E_NOMEM;
    }
    for (; c->n_selectors < n_selectors; c->n_selectors++) {
        c->selectors[c->n_selectors] = sched_selector_ref(selectors[c->n_selectors]);
        c->selector_bits |= sched_selector_bits(selectors[c->n_selectors]);
    }
    if (sched_keep(&s->counter_keys, c->key, c) != 0 ||
        sched_scope_of(s, selectors, n_selectors, &scope) != 0) {
        sched_counter_unref(s, c);
        return KVS_E_NOMEM;
    }
    list_push_back(scope != NULL ? &scope->counters : &s->counters, &c->node);
    if (sched_scope_each(s, scope, counter_meet_class, c) != 0) {
        sched_counter_unref(s, c);
        return KVS_E_NOMEM;
    }
    *ret_counter = c;
    return 0;
}

void sched_counter_unref(struct sched *s, struct sched_counter *c)
{
    struct sched_namespace *scope = NULL;

    if (c == NULL || --c->refs > 0) {
        return;
    }
    if (!list_empty(&c->node)) {
        /* The namespace is there, so this only finds it. */
        sched_ignore(sched_scope_of(s, c->selectors, c->n_selectors, &scope));
        sched_ignore(sched_scope_each(s, scope, counter_leave_class, c));
        list_remove(&c->node);
    }
    if (c->key.data != NULL && kube_keymap_get(&s->counter_keys, c->key) == c) {
        (void)kube_keymap_remove(&s->counter_keys, c->key);
    }
    for (size_t i = 0; i < c->n_selectors; i++) {
        sched_selector_unref(c->selectors[i]);
    }
    tally_fini(&c->tally);
    sched_nodeset_unref(s, c->nodes);
    sched_topology_unref(s, c->topology);
    kvs_free(c->selectors);
    kvs_free((void *)c->key.data);
    kvs_free(c);
}

static int counters_meet(struct list *counters, struct sched_class *class)
{
    LIST_FOREACH(it, counters)
    {
        if (counter_meet(list_entry(it, struct sched_counter, node), class) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

int sched_counters_meet(struct sched *s, struct sched_class *class)
{
    int err = counters_meet(&class->namespace->counters, class);

    return err != 0 ? err : counters_meet(&s->counters, class);
}

void sched_counters_part(struct sched_class *class)
{
    for (uint32_t i = 0; i < class->counters.count; i++) {
        LIST_FOREACH(it, &class->pods)
        {
            /* Taking away needs no memory. */
            sched_ignore(counter_count(class->counters.at[i],
                                       list_entry(it, struct sched_pod, in_class), -1));
        }
    }
    class->counters.count = 0;
}

int sched_count_pod(const struct sched_pod *pod, int64_t amount)
{
    const struct sched_class *class = pod->class;

    for (uint32_t i = 0; i < class->counters.count; i++) {
        if (counter_count(class->counters.at[i], pod, amount) != 0) {
            return KVS_E_NOMEM;
        }
    }
    for (size_t i = 0; i < class->n_wishes; i++) {
        if (sched_wish_count(&class->wishes[i], pod->node, amount) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}
