/* Nodes have a loopback of their own. If all name servers are on the machine's, nodes ask the
 * machine's address on the bridge, where a kube-dns relays their queries. */
#ifndef KEELSON_DNS_RELAY_H
#define KEELSON_DNS_RELAY_H

#include "cluster/local/cluster.h"

/* Adds the relay to the cluster's parts if it is needed. KVS_E_IO, in words in `error`. */
KVS_MUST_USE int resolvers_add_relay(struct cluster *c, struct kvs_error *error);

/* Prints a warning to standard error if nodes cannot resolve names outside of the cluster. */
void resolvers_warn(void);

#endif
