/* Connections to particular machines, for when the agent's choice of a server cannot be relied on.
 * An endpoint is "ADDRESS:PORT". */
#ifndef CLUSTER_INSTALLED_DIRECT_H
#define CLUSTER_INSTALLED_DIRECT_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

enum { DIRECT_CALL_MS = 5000 };

/* The endpoints of the servers other than `skipped` at this port, as a JSON list. */
yyjson_mut_val *
direct_servers(const struct cluster_state *cluster, const char *skipped, const char *port);
/* Those of `endpoints` that accept a connection from the address `source` (NULL: any). Tries all at
 * once, for up to two seconds. */
yyjson_mut_val *direct_reachable(yyjson_mut_val *endpoints, const char *source);
/* A client that expects a certificate of `ca` for `name`. `pair` is its own certificate and key, or
 * NULL. */
struct api *direct_open(const char *endpoint, const char *name, const char *ca, const char *pair);
/* A GET with the node's credentials: through the agent, or else from any server that answers.
 * Prints nothing. */
struct api_response direct_get(const struct host *h, const char *path);

#endif
