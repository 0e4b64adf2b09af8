/* JSONPath in Kubernetes' dialect, for the columns of custom resources:
 *
 *     .spec.replicas   .metadata.annotations.a\.b   .spec['a','b']   ..name   .spec.*
 *     .items[-1]   .items[1:5:2]   .items[*].x   .status.conditions[?(@.type=="Ready")].status
 *
 * If a path matches several values, only the first counts. An error at any of them, such as an
 * index out of range or a comparison of different types, leaves no value. Any thread. */
#ifndef KUBE_JSON_SELECT_H
#define KUBE_JSON_SELECT_H

#include "kube/object/json/json.h"

/* The first value at `path`; NULL if there is none, or the path is not valid. Borrowed. */
yyjson_mut_val *kube_json_select(yyjson_mut_val *value, struct kvs_view path);

#endif
