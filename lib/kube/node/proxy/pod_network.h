/* One node's part of the pod network. Each node has a CIDR for its pods, which other nodes reach
 * through the node's own address:
 *
 *     nodes --pod_network_put, remove--> pod_network_plan --> configuration of the CNI plugins
 *                                                        |--> routes to the pods of other nodes
 *                                                        `--> rules that masquerade egress
 *
 * Within the cluster, pods keep their own source addresses. Pure; one thread. */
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
    bool has_plugin; /* keelson-cni is installed; it replaces a chain of plugins */
    bool is_dirty;   /* the inputs have changed since the last plan */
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
    const struct pod_route *routes; /* sorted by pod_route_compare; one for each range */
    size_t n_routes;
};

void pod_network_init(struct pod_network *n,
                      const struct proxy_settings *settings,
                      const char *here);
void pod_network_fini(struct pod_network *n);

/* Adds or updates a Node. KVS_E_NOMEM: unchanged. */
KVS_MUST_USE int pod_network_put(struct pod_network *n, struct kvs_view name, yyjson_val *node);
void pod_network_remove(struct pod_network *n, struct kvs_view name);

/* A list begins; nodes that it does not have are removed at its end. */
void pod_network_list(struct pod_network *n);
void pod_network_listed(struct pod_network *n);

/* The plan is allocated in `arena`. `mtu`: of the interface to other nodes; 0: unknown.
 * KVS_E_NOMEM. */
KVS_MUST_USE int pod_network_plan(struct pod_network *n,
                                  unsigned mtu,
                                  struct arena *arena,
                                  struct pod_network_plan *ret_plan);

/* The address of this node by family (0: IPv4), NULL if it has none. */
const struct kube_ip *pod_network_address(const struct pod_network *n, bool is_six);

/* Orders by destination, for qsort and bsearch over struct pod_route. */
int pod_route_compare(const void *a, const void *b);

#endif
