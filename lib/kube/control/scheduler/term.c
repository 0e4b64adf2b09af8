/* What pods say about others: kept for those others, so that a pod that comes looks at a few sums
 * instead of at all pods that are there. */
#include "base/view.h"
#include "kube/control/scheduler/class.h"
#include "kube/control/scheduler/counter.h"
#include "kube/control/scheduler/pointers.h"
#include "kube/control/scheduler/scheduler_int.h"
#include "kube/control/scheduler/topology.h"

static int term_meet_class(void *ctx, struct sched_class *class)
{
    struct sched_term *t = ctx;
    struct sched_who who = sched_class_who(class);

    if (!class->rules.ready || !sched_selector_matches(t->selector, &who)) {
        return 0;
    }
    return pointers_add(&class->rules.terms, t);
}

static int term_leave_class(void *ctx, struct sched_class *class)
{
    pointers_remove(&class->rules.terms, ctx);
    return 0;
}

int sched_term_get(struct sched *s,
                   struct sched_selector *selector,
                   struct kvs_view topology,
                   struct sched_term **ret_term)
{
    struct sched_namespace *scope;
    struct sched_term *t;

    buf_clear(&s->scratch);
    buf_append_view(&s->scratch, topology);
    buf_append_u8(&s->scratch, '\n');
    buf_append_view(&s->scratch, buf_view(&selector->text));
    if (s->scratch.failed) {
        return KVS_E_NOMEM;
    }
    t = kube_keymap_get(&s->term_keys, buf_view(&s->scratch));
    if (t != NULL) {
        t->refs++;
        *ret_term = t;
        return 0;
    }
    t = kvs_calloc(1, sizeof *t);
    if (t == NULL) {
        return KVS_E_NOMEM;
    }
    t->refs = 1;
    list_init(&t->node);
    t->selector = sched_selector_ref(selector);
    t->key = view_make(kvs_strndup((char *)s->scratch.data, s->scratch.len), s->scratch.len);
    if (t->key.data == NULL || sched_keep(&s->term_keys, t->key, t) != 0 ||
        sched_topology_get(s, topology, &t->topology) != 0 ||
        sched_scope_of(s, &selector, 1, &scope) != 0) {
        sched_term_unref(s, t);
        return KVS_E_NOMEM;
    }
    list_push_back(scope != NULL ? &scope->terms : &s->terms, &t->node);
    if (sched_scope_each(s, scope, term_meet_class, t) != 0) {
        sched_term_unref(s, t);
        return KVS_E_NOMEM;
    }
    *ret_term = t;
    return 0;
}

void sched_term_unref(struct sched *s, struct sched_term *t)
{
    struct sched_namespace *scope = NULL;

    if (t == NULL || --t->refs > 0) {
        return;
    }
    if (!list_empty(&t->node)) {
        sched_ignore(sched_scope_of(s, &t->selector, 1, &scope));
        sched_ignore(sched_scope_each(s, scope, term_leave_class, t));
        list_remove(&t->node);
    }
    if (t->key.data != NULL && kube_keymap_get(&s->term_keys, t->key) == t) {
        (void)kube_keymap_remove(&s->term_keys, t->key);
    }
    tally_fini(&t->against);
    tally_fini(&t->wishes);
    tally_fini(&t->near);
    sched_topology_unref(s, t->topology);
    sched_selector_unref(t->selector);
    kvs_free((void *)t->key.data);
    kvs_free(t);
}

static int terms_meet(struct list *terms, struct sched_class *class)
{
    LIST_FOREACH(it, terms)
    {
        if (term_meet_class(list_entry(it, struct sched_term, node), class) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return 0;
}

int sched_terms_meet(struct sched *s, struct sched_class *class)
{
    int err = terms_meet(&class->namespace->terms, class);

    return err != 0 ? err : terms_meet(&s->terms, class);
}

int sched_wish_count(const struct sched_wish *w, const struct sched_node *n, int64_t amount)
{
    uint32_t domain = sched_domain_of(w->term->topology, n);

    if (domain == 0) {
        return 0;
    }
    switch (w->kind) {
    case SCHED_APART:
        return tally_add(&w->term->against, domain, amount);
    case SCHED_NEAR:
        return tally_add(&w->term->near, domain, amount);
    case SCHED_LIKES:
        return tally_add(&w->term->wishes, domain, amount * w->weight);
    case SCHED_DISLIKES:
        return tally_add(&w->term->wishes, domain, -amount * w->weight);
    case SCHED_WISH_COUNT:
        break;
    }
    return 0;
}
