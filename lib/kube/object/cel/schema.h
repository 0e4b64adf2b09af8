/* Custom resources in expressions: the types of their fields, and typed values. A misspelt field is
 * thus found when a rule is submitted, and a date is a timestamp.
 *
 * Fields whose schema gives no type are not visible to expressions. Names that are not identifiers
 * are escaped: `self.a__dash__b`. Any thread. */
#ifndef KUBE_CEL_SCHEMA_H
#define KUBE_CEL_SCHEMA_H

#include "cel/function.h"
#include "kube/object/custom/structural.h"

/* The type that a node describes. NULL if expressions cannot use it, or if `ret_no_memory` is set.
 * The root of a resource (`is_resource`) always has apiVersion, kind and metadata.name. Borrows the
 * node, and lives in the arena. Sizes are those that Kubernetes 1.`minor` estimates. */
const struct cel_type *kube_cel_type(const struct kube_node *node,
                                     bool is_resource,
                                     unsigned minor,
                                     struct arena *arena,
                                     bool *ret_no_memory);

/* An evaluation that has typed values. */
struct kube_cel_run {
    struct cel_run run;
    unsigned minor; /* lists compare as in Kubernetes 1.`minor` */
};

/* `value` with the node's type, or an error if it does not match. Borrows both. `run` is part of a
 * struct kube_cel_run. */
struct cel_value
kube_cel_typed(struct cel_run *run, const struct kube_node *node, yyjson_mut_val *value);

/* Appends a field's escaped name to `out` (`namespace` is `__namespace__`). False if it cannot be
 * escaped. */
bool kube_cel_escape(struct kvs_view name, struct buf *out);

#endif
