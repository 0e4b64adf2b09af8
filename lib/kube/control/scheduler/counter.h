/* Sums over pods by domain, which answer what pods ask about each other without looking at pods.
 * Counters and terms are shared by all classes that ask or say the same. */
#ifndef KUBE_SCHED_COUNTER_H
#define KUBE_SCHED_COUNTER_H

#include "base/list.h"
#include "kube/control/scheduler/node.h"
#include "kube/control/scheduler/selector.h"
#include "kube/control/scheduler/tally.h"

struct sched_class;
struct sched_nodeset;
struct sched_pod;
struct sched_topology;
struct sched_wish;

/* Most selectors mean pods of one namespace, so what they count hangs there. */
struct sched_namespace {
    struct kvs_view name;
    struct arena arena;
    struct kube_label *labels;
    size_t n_labels;
    struct list classes;  /* struct sched_class.in_namespace */
    struct list counters; /* those that count pods of this namespace only */
    struct list terms;
    uint64_t owners_changed; /* services and controllers, which make default constraints */
};

/* What a pod asks: how many pods of a kind are in each domain. */
struct sched_counter {
    struct list node; /* in a namespace, or in sched.counters */
    uint64_t selector_bits;
    unsigned refs;
    struct kvs_view key;
    struct sched_selector **selectors; /* all have to match */
    size_t n_selectors;
    struct sched_topology *topology;
    struct sched_nodeset *nodes; /* only pods on these; NULL: on all */
    bool living;                 /* without pods that are being deleted */
    struct tally tally;
};

/* What pods have said about those of a kind, for when one comes. */
struct sched_term {
    struct list node; /* in a namespace, or in sched.terms */
    unsigned refs;
    struct kvs_view key;
    struct sched_selector *selector;
    struct sched_topology *topology;
    struct tally against; /* pods that must not have such a pod in their domain */
    struct tally wishes;  /* sum of the weights with which pods want one there, or not */
    struct tally near;    /* pods that must have such a pod in their domain */
};

/* A namespace, made if nobody has heard of it yet. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_namespace_get(struct sched *s, struct kvs_view name, struct sched_namespace **ret_namespace);
void sched_namespace_free(struct sched_namespace *ns);
/* The namespace's object; NULL: it has gone. Its labels decide who is selected. KVS_E_NOMEM. */
KVS_MUST_USE int
sched_namespace_apply(struct sched *s, struct kvs_view name, yyjson_mut_val *object);

/* The only namespace whose pods can match all of the selectors; NULL: there may be several.
 * KVS_E_NOMEM, unless the namespace is there. */
KVS_MUST_USE int sched_scope_of(struct sched *s,
                                struct sched_selector *const *selectors,
                                size_t n,
                                struct sched_namespace **ret_scope);
/* Calls `fn` for each class of the namespace, or of all; ends with its first error. */
int sched_scope_each(struct sched *s,
                     struct sched_namespace *scope,
                     int (*fn)(void *ctx, struct sched_class *class),
                     void *ctx);

/* What selectors look at. */
struct sched_who sched_class_who(const struct sched_class *class);

/* How many pods that match all selectors are in each domain, on `nodes` only (NULL: all). A new
 * reference. KVS_E_NOMEM. */
KVS_MUST_USE int sched_counter_get(struct sched *s,
                                   struct sched_selector *const *selectors,
                                   size_t n_selectors,
                                   struct sched_topology *topology,
                                   struct sched_nodeset *nodes,
                                   bool living,
                                   struct sched_counter **ret_counter);
void sched_counter_unref(struct sched *s, struct sched_counter *c); /* NULL is allowed */

/* What pods say about others of this selector and topology. A new reference. KVS_E_NOMEM. */
KVS_MUST_USE int sched_term_get(struct sched *s,
                                struct sched_selector *selector,
                                struct kvs_view topology,
                                struct sched_term **ret_term);
void sched_term_unref(struct sched *s, struct sched_term *t); /* NULL is allowed */

/* Finds the counters that count pods of a new class. KVS_E_NOMEM. */
KVS_MUST_USE int sched_counters_meet(struct sched *s, struct sched_class *class);
/* Nobody counts the pods of the class any longer. */
void sched_counters_part(struct sched_class *class);
/* Finds the terms about pods of a class. KVS_E_NOMEM. */
KVS_MUST_USE int sched_terms_meet(struct sched *s, struct sched_class *class);

/* What pods on a node say about others with one of their wishes; as below. */
KVS_MUST_USE int
sched_wish_count(const struct sched_wish *w, const struct sched_node *n, int64_t amount);

/* The pod is on its node: `amount` 1; or is about to leave it, -1, which needs no memory. */
KVS_MUST_USE int sched_count_pod(const struct sched_pod *pod, int64_t amount);

#endif
