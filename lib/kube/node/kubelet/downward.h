/* The downward API: what a container may be told of its own pod, in variables and in files. */
#ifndef KUBE_KUBELET_DOWNWARD_H
#define KUBE_KUBELET_DOWNWARD_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/json/json.h"

/* A pod as its node sees it. Borrows everything. */
struct kubelet_pod {
    yyjson_mut_val *pod;
    yyjson_mut_val *allocatable; /* of the node: stands in for limits that a container lacks */
    const struct kvs_view *pod_ips;
    size_t n_pod_ips;
    const struct kvs_view *host_ips; /* also the pod's, if it is in the node's network */
    size_t n_host_ips;
};

/* What a fieldRef of a variable gives. Errors are Kubernetes' texts, as in all of this file:
 * KVS_E_INVALID, KVS_E_NOMEM. Results borrow from the pod or `arena`. */
KVS_MUST_USE int kubelet_downward_field(const struct kubelet_pod *of,
                                        yyjson_mut_val *field_ref,
                                        struct arena *arena,
                                        struct kvs_view *ret_value,
                                        struct buf *why);

/* The same for a file of a volume: metadata only. */
KVS_MUST_USE int kubelet_downward_metadata(yyjson_mut_val *pod,
                                           struct kvs_view path,
                                           struct arena *arena,
                                           struct kvs_view *ret_value,
                                           struct buf *why);

/* What a resourceFieldRef gives, in multiples of its divisor, rounded up. `container` is the one
 * meant if the reference names none; NULL in volumes. */
KVS_MUST_USE int kubelet_downward_resource(const struct kubelet_pod *of,
                                           yyjson_mut_val *container,
                                           yyjson_mut_val *resource_ref,
                                           struct arena *arena,
                                           struct kvs_view *ret_value,
                                           struct buf *why);

#endif
