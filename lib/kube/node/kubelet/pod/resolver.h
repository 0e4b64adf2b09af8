/* Builds a pod's /etc/resolv.conf: name servers, search domains and options. Pure; any thread. */
#ifndef KUBE_KUBELET_RESOLVER_H
#define KUBE_KUBELET_RESOLVER_H

#include "base/buf.h"
#include "kube/object/json/json.h"
#include "kube/node/kubelet/warning.h"

/* The node's DNS settings. */
struct kubelet_resolver_settings {
    struct kvs_view resolv_conf;        /* the file's contents; NULL: pods do not inherit from it */
    const struct kvs_view *cluster_dns; /* addresses */
    size_t n_cluster_dns;
    struct kvs_view cluster_domain; /* "cluster.local" */
    const struct kvs_view *node_ips;
    size_t n_node_ips;
};

struct kubelet_name_list {
    struct kvs_view *items;
    size_t n;
    size_t capacity;
};

/* As the runtime takes it. */
struct kubelet_resolver {
    struct kubelet_name_list servers;
    struct kubelet_name_list searches;
    struct kubelet_name_list options; /* "ndots:5" */
    struct kubelet_warnings warnings; /* what had to be left out */
};

/* Limits of resolv.conf, and the number of entries read per list. */
enum {
    KUBELET_SERVERS_MAX = 3,
    KUBELET_SEARCHES_MAX = 32,
    KUBELET_SEARCH_BYTES_MAX = 2048,
    KUBELET_LIST_MAX = 256,
};

/* Applies the pod's dnsPolicy and dnsConfig. Borrows from the pod, the settings and `arena`.
 * KVS_E_MALFORMED: invalid resolv.conf, with a message in `why`. */
KVS_MUST_USE int kubelet_resolver(yyjson_mut_val *pod,
                                  const struct kubelet_resolver_settings *settings,
                                  struct arena *arena,
                                  struct kubelet_resolver *ret_resolver,
                                  struct buf *why);

/* Appends the file. */
void kubelet_resolver_print(const struct kubelet_resolver *resolver, struct buf *out);

#endif
