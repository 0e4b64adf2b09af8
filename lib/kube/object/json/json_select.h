/* JSONPath as definitions of custom resources use it, for columns and numbers of replicas:
 *
 *     .spec.replicas   .metadata.annotations.a\.b   .spec['a.b']   .items[0]  .items[-1]
 *     .items[*].x   .status.conditions[?(@.type=="Ready")].status
 *
 * If a path matches several values, only the first counts. Any thread. */
#ifndef KUBE_JSON_SELECT_H
#define KUBE_JSON_SELECT_H

#include "kube/object/json/json.h"

/* False if the text is not such a path. */
bool kube_json_select_is_valid(struct kvs_view path);

/* The first value at `path`; NULL if there is none, or the path is not valid. Borrowed. */
yyjson_mut_val *kube_json_select(yyjson_mut_val *value, struct kvs_view path);

#endif
