/* The addresses that options.join_urls stands for at the moment: a name may have one for each
 * member. */
#ifndef NODE_JOIN_LIST_H
#define NODE_JOIN_LIST_H

#include "node/kvs_node.h"

enum { JOIN_LIST_MAX = 2 * IDENT_MEMBERS_MAX };

/* Caller's storage, which lives until `cb` has run. */
struct join_list {
    void (*cb)(struct join_list *list); /* in */
    struct net_addr addresses[JOIN_LIST_MAX];
    size_t n_addresses;
    bool is_whole; /* each name has an address, and all have found room */
    const struct kvs_node_options *options;
    struct loop_work work;
};

/* Resolves the names on a worker; `cb` runs once, later, on the node's loop. KVS_E_NOMEM. */
KVS_MUST_USE int join_list_resolve(struct kvs_node *k, struct join_list *list);

#endif
