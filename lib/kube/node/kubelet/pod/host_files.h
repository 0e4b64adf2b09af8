/* A pod's host name, and the /etc/hosts of its containers. Pure; any thread. */
#ifndef KUBE_KUBELET_HOST_FILES_H
#define KUBE_KUBELET_HOST_FILES_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/json/json.h"

struct kubelet_hostname {
    struct kvs_view name;   /* "web-0" */
    struct kvs_view domain; /* "web.shop.svc.cluster.local" of a pod with a subdomain; else empty */
    struct kvs_view kernel; /* what hostname(1) prints: the name, or the FQDN if requested */
};

/* For pods without hostNetwork. Borrows from the pod or `arena`. KVS_E_INVALID with Kubernetes'
 * text in `why`. */
KVS_MUST_USE int kubelet_hostname(yyjson_mut_val *pod,
                                  struct kvs_view cluster_domain,
                                  struct arena *arena,
                                  struct kubelet_hostname *ret_hostname,
                                  struct buf *why);

/* Appends the file for a pod with these addresses. */
void kubelet_hosts_file(yyjson_mut_val *pod,
                        const struct kubelet_hostname *hostname,
                        const struct kvs_view *ips,
                        size_t n_ips,
                        struct buf *out);

/* The same for a hostNetwork pod; `of_node` is the node's file. */
void kubelet_hosts_file_of_node(yyjson_mut_val *pod, struct kvs_view of_node, struct buf *out);

#endif
