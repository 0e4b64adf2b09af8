/* Environment variables by name, in the order in which they came, and texts that refer to them as
 * $(NAME).
 *
 * Names and values are borrowed: they live in the objects that they come from, or in the arena.
 * Any thread; one at a time. */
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
    uint32_t *slots; /* hashed by name: place in `items` + 1, or 0; twice as many as `capacity` */
    bool failed;     /* out of memory: not all are there */
};

struct kubelet_variables kubelet_variables_make(struct arena *arena);

/* Adds a variable behind the others, or gives one of this name a new value. */
void kubelet_variables_set(struct kubelet_variables *v,
                           struct kvs_view name,
                           struct kvs_view value);

/* NULL if absent. */
const struct kubelet_variable *kubelet_variables_get(const struct kubelet_variables *v,
                                                     struct kvs_view name);

/* More than Linux lets a process start with. References multiply: without a limit, thirty short
 * variables are a gigabyte. */
#define KUBELET_EXPANDED_MAX ((size_t)8 << 20)

/* `text` with every $(NAME) replaced by the value in `first`, else in `second` (may be NULL). What
 * neither knows stays as it is written, $$ becomes $. The result borrows from `text` or `arena`.
 * KVS_E_TOO_LONG above KUBELET_EXPANDED_MAX; KVS_E_NOMEM. */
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
