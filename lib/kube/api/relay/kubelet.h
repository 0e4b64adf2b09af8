/* Finds the kubelet's address and path for a request about a pod. Error messages are those of
 * Kubernetes. Pure. */
#ifndef KUBE_RELAY_KUBELET_H
#define KUBE_RELAY_KUBELET_H

#include "kube/object/json/json.h"
#include "kube/object/rest/status.h"
#include "loop/addr.h"

/* Where a node's kubelet listens. `types` of addresses in order of preference:
 * "InternalIP,Hostname". KVS_E_INVALID with `status` set: it has none of them. */
KVS_MUST_USE int relay_kubelet_address(yyjson_mut_val *node,
                                       const char *types,
                                       struct net_addr *ret_address,
                                       struct kube_status *status);

/* Selects the container: `wanted`, or the only one. KVS_E_INVALID with `status` set. The name is
 * borrowed from the pod. */
KVS_MUST_USE int relay_container(yyjson_mut_val *pod,
                                 struct kvs_view wanted,
                                 struct kvs_view *ret_container,
                                 struct kube_status *status);

/* Appends "/containerLogs/NS/POD/CONTAINER?follow=true" for the `query` of pods/log. KVS_E_INVALID
 * with `status` set, KVS_E_NOMEM. */
KVS_MUST_USE int relay_log_path(yyjson_mut_val *pod,
                                struct kvs_view query,
                                struct arena *arena,
                                struct buf *to,
                                struct kube_status *status);

/* The same for exec, attach and portforward: "/exec/NS/POD/CONTAINER?command=sh&output=1". */
KVS_MUST_USE int relay_stream_path(enum kube_subresource sub,
                                   yyjson_mut_val *pod,
                                   struct kvs_view query,
                                   struct arena *arena,
                                   struct buf *to,
                                   struct kube_status *status);

#endif
