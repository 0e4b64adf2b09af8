/* The downward API: pod information that containers get in environment variables and files. */
#ifndef KUBE_KUBELET_DOWNWARD_H
#define KUBE_KUBELET_DOWNWARD_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/json/json.h"

/* A pod as its node sees it. Borrows everything. */
struct kubelet_pod {
    yyjson_mut_val *pod;
    yyjson_mut_val *allocatable; /* of the node: the default for missing container limits */
    const struct kvs_view *pod_ips;
    size_t n_pod_ips;
    const struct kvs_view *host_ips; /* also the pod's, with hostNetwork */
    size_t n_host_ips;
};

/* The value of a variable's fieldRef. Here and below, errors are KVS_E_INVALID, with Kubernetes'
 * message. Results borrow from the pod or `arena`. */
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

/* The value of a resourceFieldRef, in multiples of its divisor, rounded up. `container` is used if
 * the reference names none; it is NULL for volumes. */
KVS_MUST_USE int kubelet_downward_resource(const struct kubelet_pod *of,
                                           yyjson_mut_val *container,
                                           yyjson_mut_val *resource_ref,
                                           struct arena *arena,
                                           struct kvs_view *ret_value,
                                           struct buf *why);

#endif
