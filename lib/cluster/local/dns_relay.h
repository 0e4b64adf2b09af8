/* Nodes and pods have one name server that never changes: the machine's address on the bridge. A
 * kube-dns there passes their queries to the servers that the machine has at that time. */
#ifndef KEELSON_DNS_RELAY_H
#define KEELSON_DNS_RELAY_H

#include "cluster/local/cluster.h"

/* Nodes redirect port 53 to this one. The machine's own resolver may listen on port 53 of all
 * addresses, now or later, and need not answer them. */
#define DNS_RELAY_PORT "653"

/* Adds the relay to the cluster's parts. KVS_E_IO, in words in `error`. */
KVS_MUST_USE int resolvers_add_relay(struct cluster *c, struct kvs_error *error);

#endif
