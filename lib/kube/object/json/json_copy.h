/* Copying without allocating each string. */
#ifndef KUBE_JSON_COPY_H
#define KUBE_JSON_COPY_H

#include "kube/object/json/json.h"

/* Makes a mutable tree of `read`, whose strings must live as long as `doc`. KVS_E_TOO_LONG if it is
 * deeper than `depth_max`; KVS_E_NOMEM. */
KVS_MUST_USE int kube_json_adopt(yyjson_mut_doc *doc,
                                 yyjson_doc *read,
                                 unsigned depth_max,
                                 yyjson_mut_val **ret_value);

/* The reverse: lays `value` out from `to` on, as the parser would. Shares its strings. Lists and
 * objects that are `levels` below it are left empty. False if that takes more than `room` values.
 */
bool kube_json_flatten(yyjson_mut_val *value, unsigned levels, yyjson_val *to, size_t room);

#endif
