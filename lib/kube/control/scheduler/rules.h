/* What a class asks about other pods, with the counters that answer. */
#ifndef KUBE_SCHED_RULES_H
#define KUBE_SCHED_RULES_H

#include <stdbool.h>
#include <stddef.h>
#include "kube/control/scheduler/pointers.h"

struct sched;
struct sched_class;
struct sched_counter;
struct sched_nodeset;
struct tally;

/* A spread constraint at work. */
struct sched_balance {
    struct sched_counter *counter;
    const struct tally *domains; /* of the nodes that count; NULL if it is not required */
    struct sched_nodeset *nodes;
    int64_t max_skew;
    int64_t min_domains;
    bool self; /* the pod itself is one of those that are counted */
    bool each_node;
    /* While one pod is placed: */
    int64_t least;
    double weight;
};

/* What a class asks about other pods, with the counters that answer it. Made when a pod of the
 * class is first tried. */
struct sched_rules {
    bool ready;
    uint64_t made; /* when sched_namespace.owners_changed was that */
    struct sched_counter **near;
    struct sched_counter **apart;
    struct sched_counter **wishes;
    int64_t *weights; /* of the wishes */
    size_t n_near;
    size_t n_apart;
    size_t n_wishes;
    bool near_self; /* it matches its own required affinity */
    struct sched_balance *hard;
    struct sched_balance *soft;
    size_t n_hard;
    size_t n_soft;
    bool all_topologies;   /* soft: a node without one of the labels has no score */
    struct pointers terms; /* struct sched_term: of others, about such as this */
};

/* Makes class->rules, or brings them up to date. KVS_E_NOMEM. */
KVS_MUST_USE int sched_rules_prepare(struct sched *s, struct sched_class *class);
void sched_rules_fini(struct sched *s, struct sched_class *class);

/* True if a pod of `other` that comes or goes may change what the rules of `class` say. */
bool sched_rules_concern(const struct sched_class *class, const struct sched_class *other);

#endif
