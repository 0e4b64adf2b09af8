/* LoadBalancer services at the nodes' own addresses; a part of balancer.c. All services share these
 * addresses, so each port belongs to one service.
 *
 * The status records everything: the condition keelson.io/NodeAddresses marks it as ours and lists
 * the addresses or says why there are none, and ingress[].ports has the granted ports. kube-proxy
 * reads both. */
#ifndef KUBE_CONTROLLERS_BALANCER_NODES_H
#define KUBE_CONTROLLERS_BALANCER_NODES_H

#include "kube/control/runner/control.h"
#include "kube/object/cache/keymap.h"
#include "kube/object/text/ip.h"

#define ANNOUNCED_BY "keelson.io/announced-by"
#define WANTED       "keelson.io/load-balancer-ips"

/* A node that is ready and not excluded from load balancers. */
struct balancer_node {
    struct kvs_view name;  /* stored after the struct */
    struct kube_ip ips[2]; /* its InternalIP by family (0: IPv4) */
    bool has_ip[2];
};

/* Reads the addresses from the Node. True if they have changed. */
bool balancer_node_read(struct balancer_node *node, yyjson_mut_val *object);

/* Updates the status of all LoadBalancer services. `nodes`: struct balancer_node by name. */
void balancer_nodes_sync(struct control_sync *s, const struct kube_keymap *nodes);

/* Removes what balancer_nodes_sync wrote to a service that it no longer manages, or to any service
 * if it is not `is_enabled`. True if there was something to remove. */
bool balancer_nodes_release(struct control_sync *s, struct kvs_view key, bool is_enabled);

#endif
