/* Waits until the nodes of a running local cluster are Ready. Simulated nodes are left out. */
#ifndef KEELSON_LOCAL_NODES_H
#define KEELSON_LOCAL_NODES_H

#include "cluster/local/cluster.h"

enum { LOCAL_NODE_NOT_READY = 4 }; /* the exit status of `start`, and the nodes' bit in `status` */

/* Only a report of a kubelet at `since_s` or later counts, in seconds since 1970. These wait for up
 * to two minutes, and print the cause if they fail. Not for the supervisor's own process. */
bool local_node_await(const struct cluster *c, unsigned number, int64_t since_s);
bool local_nodes_await(const struct cluster *c, int64_t since_s);

#endif
