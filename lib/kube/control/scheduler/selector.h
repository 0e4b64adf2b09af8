/* Which pods somebody means: those of some namespaces, by label. What affinity terms, topology
 * spread constraints, services and budgets say, read once and matched against many. */
#ifndef KUBE_SCHED_SELECTOR_H
#define KUBE_SCHED_SELECTOR_H

#include <stdbool.h>

#include <yyjson.h>

#include "kube/object/select/label_selector.h"

struct sched_selector {
    unsigned refs;
    struct buf text; /* equal selectors have equal texts */
    struct arena arena;
    struct kvs_view *namespaces; /* by name ... */
    size_t n_namespaces;
    bool by_labels; /* ... and these, by their labels */
    struct kube_label_selector namespace_labels;
    struct kube_label_selector labels;
};

/* A pod as far as selectors look at it. */
struct sched_who {
    struct kvs_view namespace;
    const struct kube_label *namespace_labels;
    size_t n_namespace_labels;
    const struct kube_label *labels;
    size_t n_labels;
};

/* A PodAffinityTerm of a pod, whose matchLabelKeys and mismatchLabelKeys are filled in from the
 * pod's labels. What cannot be understood selects nothing. Copies; ended with unref. KVS_E_NOMEM.
 */
KVS_MUST_USE int sched_selector_read_term(yyjson_mut_val *term,
                                          const struct sched_who *pod,
                                          struct sched_selector **ret_selector);

/* Pods of one namespace: a metav1.LabelSelector (anything else: none), and the same labels as `pod`
 * under `keys` (a list of texts; may be NULL). */
KVS_MUST_USE int sched_selector_read_labels(yyjson_mut_val *selector,
                                            yyjson_mut_val *keys,
                                            const struct sched_who *pod,
                                            struct sched_selector **ret_selector);

/* Pods of one namespace, by the canonical text of a label selector. */
KVS_MUST_USE int sched_selector_parse(struct kvs_view text,
                                      struct kvs_view namespace,
                                      struct sched_selector **ret_selector);

struct sched_selector *sched_selector_ref(struct sched_selector *s);
void sched_selector_unref(struct sched_selector *s); /* NULL is allowed */

bool sched_selector_matches(const struct sched_selector *s, const struct sched_who *pod);

/* Bloom filters of a pod's labels, and of those that a selector requires. They rule out most pairs
 * without reading either. */
uint64_t sched_label_bits(const struct kube_label *labels, size_t n_labels);
uint64_t sched_selector_bits(const struct sched_selector *s);

static inline bool sched_bits_may_match(uint64_t selector_bits, uint64_t label_bits)
{
    return (selector_bits & ~label_bits) == 0;
}

#endif
