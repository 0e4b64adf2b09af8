/* JSON trees as values of expressions, read where they are. */
#ifndef KUBE_CEL_VALUE_H
#define KUBE_CEL_VALUE_H

#include "cel/value.h"
#include "kube/object/json/json.h"

/* Without a schema: objects are maps. Borrows the tree. NULL is null. Any thread, as long as nobody
 * changes it. */
struct cel_value kube_cel_value(yyjson_mut_val *value);

/* The other way: a tree in `doc`, as a patch or a default needs it. Times and durations become
 * texts, bytes base64. NULL if out of memory, or for what JSON cannot say. */
yyjson_mut_val *
kube_cel_to_json(struct cel_run *run, const struct cel_value *value, yyjson_mut_doc *doc);

#endif
