/* One node's part of the pod network. Each node has a CIDR for its pods, which other nodes reach
 * through the node's own address, by a plain route or through a tunnel:
 *
 *     nodes --pod_network_put, remove--> pod_network_plan --> configuration of the CNI plugins
 *                                                        |--> routes to the pods of other nodes
 *                                                        |--> the tunnel and its peers
 *                                                        `--> rules that masquerade and filter
 *
 * Within the cluster, pods keep their own source addresses. Pure; one thread. */
#ifndef KUBE_PROXY_POD_NETWORK_H
#define KUBE_PROXY_POD_NETWORK_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/cache/keymap.h"
#include "kube/object/json/json.h"
#include "kube/node/proxy/object.h"
#include "kube/node/proxy/settings.h"

#define POD_VXLAN_DEVICE     "keelson-vxlan"
#define POD_WIREGUARD_DEVICE "keelson-wg"

enum {
    POD_VXLAN_PORT = 8472,
    POD_VXLAN_ID = 75,
    POD_WIREGUARD_PORT = 51820,
    POD_MTU_MIN = 576,
    POD_MTU_MAX = 65535,
    POD_MAC_BYTES = 6,
    POD_KEY_BYTES = 32,
    POD_KEY_TEXT_LEN = 44, /* in base64 */
};

struct pod_key {
    unsigned char bytes[POD_KEY_BYTES];
    bool is_set;
};

/* What a node tells the others in its annotations. */
struct pod_published {
    struct proxy_ranges subnets; /* mode auto: its addresses, with their prefix lengths */
    struct pod_key key;          /* mode wireguard: its public key */
    unsigned mtu;                /* with `shares_mtu`: of its interface; 0: unknown */
};

struct pod_network {
    const struct proxy_settings *settings; /* borrowed */
    const char *here;                      /* this node's name; borrowed */
    struct kube_keymap nodes;
    bool has_plugin;          /* keelson-cni is installed; it replaces a chain of plugins */
    bool lacks_bridge_filter; /* the kernel has no br_netfilter */
    bool is_dirty;            /* the inputs have changed since the last plan */
};

/* One end of the tunnel. */
struct pod_peer {
    struct kube_ip address;
    struct proxy_ranges pods;
    unsigned char mac[POD_MAC_BYTES]; /* of its VXLAN device */
    struct pod_key key;
};

struct pod_tunnel {
    const char *device; /* NULL: there is no tunnel */
    unsigned mtu;
    struct pod_peer own;
    const struct pod_peer *peers;
    size_t n_peers;
};

/* Pods in `to` are reached through `via`. */
struct pod_route {
    struct kube_ip_range to;
    struct kube_ip via;
    const struct pod_peer *peer; /* through the tunnel; NULL: a plain route */
    bool is_relayed;             /* through NAT_DEVICE instead: one end is behind NAT */
};

struct pod_network_plan {
    struct proxy_ranges pods; /* of this node */
    struct kvs_view config;   /* a CNI configuration list; empty: this node has no range yet */
    struct kvs_view rules;    /* for nft, NUL-terminated; empty likewise */
    const struct pod_route *routes; /* sorted by pod_route_compare; one for each range */
    size_t n_routes;
    struct pod_tunnel tunnel;
};

void pod_network_init(struct pod_network *n,
                      const struct proxy_settings *settings,
                      const char *here);
void pod_network_fini(struct pod_network *n);

/* Adds or updates a Node. */
void pod_network_put(struct pod_network *n, struct kvs_view name, yyjson_val *node);
void pod_network_remove(struct pod_network *n, struct kvs_view name);

/* A list begins; nodes that it does not have are removed at its end. */
void pod_network_list(struct pod_network *n);
void pod_network_listed(struct pod_network *n);

/* The plan is allocated in `arena`. `mtu`: of the interface to other nodes; 0: unknown. Pods get
 * less if there is a tunnel. */
struct pod_network_plan pod_network_plan(struct pod_network *n, unsigned mtu, struct arena *arena);

/* The address of this node by family (0: IPv4), NULL if it has none. */
const struct kube_ip *pod_network_address(const struct pod_network *n, bool is_six);

/* The node's own address in its pod range. */
struct kube_ip pod_network_gateway(const struct kube_ip_range *pods);
/* The family of the address that a tunnel uses. */
bool pod_network_is_over_six(const struct pod_network *n);

/* What this node's annotations say now; NULL if there is no such node. */
const struct pod_published *pod_network_published(const struct pod_network *n);
bool pod_published_equal(const struct pod_published *a, const struct pod_published *b);
/* Appends the merge patch of a Node that sets or removes the annotations. */
void pod_published_patch(const struct pod_published *p, struct buf *to);

/* False if `text` is not a key in base64. */
bool pod_key_parse(struct kvs_view text, struct pod_key *ret_key);
/* 0 unless `text` (may be NULL) is a number from POD_MTU_MIN to POD_MTU_MAX. */
unsigned pod_mtu_parse(const char *text);

/* Orders by destination, for qsort and bsearch over struct pod_route. */
int pod_route_compare(const void *a, const void *b);

#endif
