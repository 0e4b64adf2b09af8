/* JSON trees as values of expressions, read in place. */
#ifndef KUBE_CEL_VALUE_H
#define KUBE_CEL_VALUE_H

#include "cel/value.h"
#include "kube/object/json/json.h"

/* Without a schema: objects are maps. Borrows the tree. NULL is null. Any thread, as long as the
 * tree does not change. */
struct cel_value kube_cel_value(yyjson_mut_val *value);

/* Converts a value to a tree in `doc`, for a patch or a default. Times and durations become
 * strings, bytes become base64. NULL if out of memory, or if JSON cannot represent the value. */
yyjson_mut_val *
kube_cel_to_json(struct cel_run *run, const struct cel_value *value, yyjson_mut_doc *doc);

#endif
