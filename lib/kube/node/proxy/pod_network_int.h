/* Internals of pod_network.h. */
#ifndef KUBE_PROXY_POD_NETWORK_INT_H
#define KUBE_PROXY_POD_NETWORK_INT_H

#include "base/buf.h"
#include "kube/node/proxy/pod_network.h"

/* A node, by family (0: IPv4). */
struct network_node {
    struct proxy_ranges pods;
    struct kube_ip address[2];
    bool has_address[2];
    struct pod_published published;
    bool is_six_first; /* among its pod ranges */
    bool is_behind_nat;
    bool is_listed;
    size_t name_len;
    char name[];
};

/* Fills a zeroed `p`. Invalid values count as absent. */
void pod_published_read(yyjson_val *annotations, struct pod_published *p);

/* True if the pods of one family on two nodes are connected by a plain route. Symmetric. */
bool pod_network_is_direct(const struct pod_network *n,
                           const struct network_node *a,
                           const struct network_node *b,
                           bool is_six);

/* Appends the nft script that replaces the table `pod-network` of each family that needs one. */
void pod_network_rules(const struct pod_network *n,
                       const struct network_node *here,
                       const struct pod_tunnel *tunnel,
                       struct buf *to);

#endif
