/* Environment variables by name, in insertion order, and expansion of $(NAME) references.
 *
 * Names and values are borrowed from their source objects or the arena. Any thread; one at a
 * time. */
#ifndef KUBE_KUBELET_VARIABLES_H
#define KUBE_KUBELET_VARIABLES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "base/buf.h"

struct kubelet_variable {
    struct kvs_view name;
    struct kvs_view value;
};

struct kubelet_variables {
    struct arena *arena;
    struct kubelet_variable *items;
    size_t n;
    size_t capacity;
    uint32_t *slots; /* hash table by name: index in `items` + 1, or 0; twice `capacity` slots */
};

struct kubelet_variables kubelet_variables_make(struct arena *arena);

/* Appends a variable, or replaces the value of an existing one. */
void kubelet_variables_set(struct kubelet_variables *v,
                           struct kvs_view name,
                           struct kvs_view value);

/* NULL if absent. */
const struct kubelet_variable *kubelet_variables_get(const struct kubelet_variables *v,
                                                     struct kvs_view name);

/* More than Linux allows for a new process. Expansion is exponential: without a limit, thirty short
 * variables can grow to a gigabyte. */
#define KUBELET_EXPANDED_MAX ((size_t)8 << 20)

/* `text` with every $(NAME) replaced by the value in `first`, else in `second` (may be NULL).
 * Unknown references are left unchanged, and $$ becomes $. The result borrows from `text` or
 * `arena`. KVS_E_TOO_LONG above KUBELET_EXPANDED_MAX. */
KVS_MUST_USE int kubelet_expand(struct arena *arena,
                                struct kvs_view text,
                                const struct kubelet_variables *first,
                                const struct kubelet_variables *second,
                                struct kvs_view *ret_text);

/* The same for a subPathExpr, where each name has to have a value. KVS_E_INVALID, too, with
 * Kubernetes' text in `why`. */
KVS_MUST_USE int kubelet_expand_path(struct arena *arena,
                                     struct kvs_view text,
                                     const struct kubelet_variables *variables,
                                     struct kvs_view *ret_text,
                                     struct buf *why);

#endif
