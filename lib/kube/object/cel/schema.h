/* Custom resources in expressions: the types of their fields, and values that have them. So a
 * misspelt field is found when a rule is written, and a date is a date.
 *
 * Fields whose schema says nothing of their type are not there for expressions. Names that are no
 * identifiers are escaped: `self.a__dash__b`. Any thread. */
#ifndef KUBE_CEL_SCHEMA_H
#define KUBE_CEL_SCHEMA_H

#include "cel/function.h"
#include "kube/object/custom/structural.h"

/* The type of what a node describes. NULL if expressions cannot use it, or with `ret_no_memory`. At
 * the root of a resource (`is_resource`) there are apiVersion, kind and metadata.name in any case.
 * Borrows the node, and lives in the arena. */
const struct cel_type *kube_cel_type(const struct kube_node *node,
                                     bool is_resource,
                                     struct arena *arena,
                                     bool *ret_no_memory);

/* A value that the node describes. An error for what does not fit it. Borrows both. */
struct cel_value
kube_cel_typed(struct cel_run *run, const struct kube_node *node, yyjson_mut_val *value);

/* The name of a field as expressions have it (`namespace` is `__namespace__`), appended to `out`.
 * False if it has none. */
bool kube_cel_escape(struct kvs_view name, struct buf *out);

#endif
