/* Zero values, which Go programs write for fields that are not set. Any thread. */
#ifndef KUBE_JSON_ZERO_H
#define KUBE_JSON_ZERO_H

#include "kube/object/json/json.h"

/* Whether `value` is absent, null, false, 0, "", "0", "0s", [], or an object of only such values.
 */
bool kube_json_is_zero(yyjson_mut_val *value);

#endif
