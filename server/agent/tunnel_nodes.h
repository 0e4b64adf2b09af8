/* Which node owns which addresses, for a server's end of the tunnel. A node can choose its own pod
 * range by registering again. So a range counts only if it is inside the cluster's, and overlaps
 * none of an older node. Pure; one thread. */
#ifndef KEELSON_HOST_TUNNEL_NODES_H
#define KEELSON_HOST_TUNNEL_NODES_H

#include "kube/object/cache/keymap.h"
#include "kube/object/json/fields.h"
#include "tunnel_wire.h"

struct tunnel_node {
    struct tunnel_link *link; /* the caller's; NULL: not connected */
    bool is_listed;           /* the caller's */
    struct tunnel_claim {
        char created[32];
        size_t n_ranges;
        struct tunnel_range ranges[2];
    } claim;
    char name[];
};

struct tunnel_owner {
    struct tunnel_range range;
    struct tunnel_node *node;
};

struct tunnel_nodes {
    const char *cluster_ranges; /* with commas between them; borrowed */
    struct kube_keymap by_name;
    struct buf owners;
    bool is_dirty; /* `owners` is out of date */
};

/* Adds or updates a node. The result is valid until it is removed. */
struct tunnel_node *tunnel_nodes_put(struct tunnel_nodes *n, struct corev1_node object);
void tunnel_nodes_remove(struct tunnel_nodes *n, struct tunnel_node *node);
/* A sorted array of struct tunnel_owner, valid until the next change. */
struct kvs_view tunnel_nodes_owners(struct tunnel_nodes *n);
/* NULL if no node has the address. */
struct tunnel_node *tunnel_nodes_owner(struct tunnel_nodes *n, const struct tunnel_range *address);
/* The node that gets a packet from `sender`; NULL also if the source is not the sender's. */
struct tunnel_node *tunnel_nodes_receiver(struct tunnel_nodes *n,
                                          const struct tunnel_node *sender,
                                          struct kvs_view packet);

#endif
