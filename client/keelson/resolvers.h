/* This machine's name servers, as nodes can use them. Nodes have a loopback of their own. If all
 * name servers are on the machine's, nodes ask the machine's address on the bridge, where a
 * kube-dns relays their queries. */
#ifndef KEELSON_RESOLVERS_H
#define KEELSON_RESOLVERS_H

#include <stdbool.h>

#include "kvstore/err.h"

struct cluster;

struct resolvers {
    char text[1024];    /* resolv.conf without the name servers on loopback */
    bool are_reachable; /* it still has one */
    bool has_loopback;  /* /etc/resolv.conf has one on loopback */
};

void resolvers_find(struct resolvers *ret_resolvers);

/* Adds the relay to the cluster's parts if it is needed. KVS_E_IO, in words in `error`. */
KVS_MUST_USE int resolvers_add_relay(struct cluster *c, struct kvs_error *error);

/* Prints a warning to standard error if nodes cannot resolve names outside of the cluster. */
void resolvers_warn(void);

#endif
