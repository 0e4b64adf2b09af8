/* The network between pods as one node takes part in it. Each node has a range of addresses for its
 * pods, and its neighbours reach that range through the node's own address:
 *
 *     nodes --pod_network_put, remove--> pod_network_plan --> configuration of the CNI plugins
 *                                                        |--> routes to the pods of other nodes
 *                                                        `--> rules: who leaves is masqueraded
 *
 * Within the cluster, pods are seen with their own addresses. Pure; one thread. */
#ifndef KUBE_PROXY_POD_NETWORK_H
#define KUBE_PROXY_POD_NETWORK_H

#include "base/arena.h"
#include "kube/object/cache/keymap.h"
#include "kube/object/json/json.h"
#include "kube/node/proxy/object.h"
#include "kube/node/proxy/settings.h"

struct pod_network {
    const struct proxy_settings *settings; /* borrowed */
    const char *here;                      /* this node's name; borrowed */
    struct kube_keymap nodes;
    bool has_plugin; /* the runtime finds keelson-cni, which does what a chain of others does */
    bool is_dirty;   /* something that the plan tells has changed since the last one */
};

/* Pods in `to` are reached through `via`. */
struct pod_route {
    struct kube_ip_range to;
    struct kube_ip via;
};

struct pod_network_plan {
    struct proxy_ranges pods; /* of this node */
    struct kvs_view config;   /* a CNI configuration list; empty: this node has no range yet */
    struct kvs_view rules;    /* for nft, NUL-terminated; empty likewise */
    const struct pod_route *routes; /* as pod_route_compare has them; one for each range */
    size_t n_routes;
};

void pod_network_init(struct pod_network *n,
                      const struct proxy_settings *settings,
                      const char *here);
void pod_network_fini(struct pod_network *n);

/* A Node came or changed. KVS_E_NOMEM: it is as it was. */
KVS_MUST_USE int pod_network_put(struct pod_network *n, struct kvs_view name, yyjson_val *node);
void pod_network_remove(struct pod_network *n, struct kvs_view name);

/* A list begins; nodes that it does not have are removed at its end. */
void pod_network_list(struct pod_network *n);
void pod_network_listed(struct pod_network *n);

/* All of the plan lives in `arena`. `mtu` of the interface that leads to other nodes, 0: not known.
 * KVS_E_NOMEM. */
KVS_MUST_USE int pod_network_plan(struct pod_network *n,
                                  unsigned mtu,
                                  struct arena *arena,
                                  struct pod_network_plan *ret_plan);

/* The address of this node by family (0: IPv4), NULL if it has none. */
const struct kube_ip *pod_network_address(const struct pod_network *n, bool is_six);

/* By where they lead to, for qsort and bsearch over struct pod_route. */
int pod_route_compare(const void *a, const void *b);

#endif
