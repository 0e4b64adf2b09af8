/* What a pod needs of a node itself: labels, name, tolerated taints. Read once from the pod's
 * specification, then matched against many nodes without allocating.
 *
 * nodeSelector and the required terms of the node affinity have to hold both; terms are
 * alternatives, what is in a term has to hold together, an empty term matches nothing. */
#ifndef KUBE_NEEDS_H
#define KUBE_NEEDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <yyjson.h>

#include "base/arena.h"
#include "kube/object/pod/tolerations.h"
#include "kube/object/select/label_selector.h"

enum kube_node_op {
    KUBE_NODE_OP_IN,
    KUBE_NODE_OP_NOT_IN,
    KUBE_NODE_OP_EXISTS,
    KUBE_NODE_OP_DOES_NOT_EXIST,
    KUBE_NODE_OP_GREATER,
    KUBE_NODE_OP_LESS,
    KUBE_NODE_OP_COUNT,
};

struct kube_node_requirement {
    struct kvs_view key; /* of a label; of the name: empty */
    enum kube_node_op op;
    struct kvs_view *values;
    size_t n_values;
    int64_t number; /* of greater and less */
};

struct kube_node_term {
    struct kube_node_requirement *labels;
    size_t n_labels;
    struct kube_node_requirement *names;
    size_t n_names;
    bool matches_nothing; /* empty, or with something in it that cannot be understood */
    int64_t weight;       /* of a preference */
};

struct kube_needs {
    unsigned refs;
    struct arena arena;          /* of all below */
    struct kvs_view text;        /* of selector and required terms, to compare */
    struct kvs_view taints_text; /* of the tolerations */
    struct kube_label *selector; /* labels that have to be there */
    size_t n_selector;
    bool has_terms; /* with none of them, nothing matches */
    struct kube_node_term *terms;
    size_t n_terms;
    struct kube_node_term *preferred;
    size_t n_preferred;
    /* If each term names its nodes, only these come into question; there may be none. */
    bool by_name;
    struct kvs_view *names;
    size_t n_names;
    struct kube_toleration *tolerations;
    size_t n_tolerations;
};

/* A node as far as needs look at it. Labels are in order of their keys. */
struct kube_node_view {
    struct kvs_view name;
    const struct kube_label *labels;
    size_t n_labels;
    const struct kube_taint *taints;
    size_t n_taints;
};

/* Reads a pod's specification (may be NULL). Copies; ended with unref. KVS_E_NOMEM. */
KVS_MUST_USE int kube_needs_read(yyjson_mut_val *spec, struct kube_needs **ret_needs);
/* The same of its parts: a map of labels, a NodeSelector, lists of PreferredSchedulingTerms and of
 * Tolerations; each may be NULL. */
KVS_MUST_USE int kube_needs_make(yyjson_mut_val *selector,
                                 yyjson_mut_val *required,
                                 yyjson_mut_val *preferred,
                                 yyjson_mut_val *tolerations,
                                 struct kube_needs **ret_needs);
struct kube_needs *kube_needs_ref(struct kube_needs *needs);
void kube_needs_unref(struct kube_needs *needs); /* NULL is allowed */

/* nodeSelector and required node affinity hold. */
bool kube_needs_match(const struct kube_needs *needs, const struct kube_node_view *face);
/* Sum of the weights of the preferences that hold. */
int64_t kube_needs_weight(const struct kube_needs *needs, const struct kube_node_view *face);
bool kube_needs_tolerate(const struct kube_needs *needs, const struct kube_taint *taint);
/* The first taint that keeps new pods away and is not tolerated; NULL if there is none. */
const struct kube_taint *kube_needs_refused_by(const struct kube_needs *needs,
                                               const struct kube_node_view *face);

/* Of a preference: 0 to 100; anything else counts as the nearest. */
static inline int64_t kube_weight_read(yyjson_mut_val *value)
{
    int64_t weight = yyjson_mut_get_sint(value);

    return weight < 0 ? 0 : weight > 100 ? 100 : weight;
}

/* Copies a map of texts into the arena, in order of keys. KVS_E_NOMEM. */
KVS_MUST_USE int kube_labels_read(yyjson_mut_val *map,
                                  struct arena *arena,
                                  struct kube_label **ret_labels,
                                  size_t *ret_n);
/* NULL if there is no such label. `labels` are in order of keys. */
const struct kube_label *
kube_label_find(const struct kube_label *labels, size_t n, struct kvs_view key);

#endif
