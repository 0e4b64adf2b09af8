/* Rejects strings with a NUL byte. The API accepts them, but paths, arguments and messages to
 * runtimes and drivers would be truncated there, and the node would do something that admission did
 * not allow. Pure; any thread. */
#ifndef KUBE_KUBELET_NUL_H
#define KUBE_KUBELET_NUL_H

#include <string.h>

#include "kube/object/json/json.h"

/* KVS_E_INVALID if a text in `value` has a NUL byte; `error` gives its path, beginning with `name`.
 * `value` may be NULL; it is nested no deeper than KUBE_JSON_DEPTH_MAX. */
KVS_MUST_USE int
kubelet_refuse_nul(yyjson_mut_val *value, const char *name, struct kvs_error *error);

/* Likewise for a pod's spec, apart from its ephemeral containers: a mistake in one of those must
 * not stop the pod. */
KVS_MUST_USE int kubelet_refuse_nul_in_pod(yyjson_mut_val *pod, struct kvs_error *error);

static inline bool kubelet_has_nul(struct kvs_view text)
{
    return text.len > 0 && memchr(text.data, '\0', text.len) != NULL;
}

#endif
