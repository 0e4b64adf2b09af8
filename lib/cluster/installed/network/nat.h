/* Workers behind NAT, which reach the servers but cannot be reached. Such a worker labels its Node,
 * and while any Node has the label, all machines run the tunnel (server/agent/tunnel.h). In
 * `machine`:
 *
 *     nat.choice      the setting behindNAT: "true", "false" or "auto"
 *     nat.behind      what `join` has made of it
 *     nat.addresses   the node's addresses in the tunnel, with commas between them
 *     nat.tunnel      the tunnel runs here */
#ifndef CLUSTER_INSTALLED_NAT_H
#define CLUSTER_INSTALLED_NAT_H

#include "cluster/installed/identity/token.h"
#include "cluster/plan/paths.h"
#include "kube/object/meta/behind_nat.h"

#define NAT_NODES "/api/v1/nodes?labelSelector=" NAT_LABEL
/* On a worker, the tunnel keeps a file for each server here: NAT_CONNECTED, or why it is not. */
#define NAT_STATES    HOST_RUN "/tunnel"
#define NAT_CONNECTED "connected"

/* Checks the setting behindNAT. */
bool nat_check_setting(const char *key, yyjson_mut_val *value);
/* Copies that setting from `given`, and refuses it for a server. */
bool nat_choose(yyjson_mut_val *machine, yyjson_mut_val *given);
/* For `join`: decides whether this machine is behind NAT, and refuses it if that cannot work. `api`
 * is connected to the machine's `contact`. `token` is NULL for a member. Saves nothing. */
bool nat_detect(struct host *h, struct api *api, const struct token *token);

bool nat_is_behind(const struct host *h);
bool nat_has_tunnel(const struct host *h);
/* The node's first InternalIP. */
const char *nat_node_address(const struct host *h);
/* The settings and the names of the keys that the tunnel reads at its start. */
const char *nat_tunnel_inputs(const struct host *h);

/* Updates this machine's Node and state; sync_local carries that out. */
bool nat_sync(struct host *h);
/* Waits until a worker's tunnel is connected to all servers that are Ready. */
bool nat_wait(const struct host *h, struct api *api);
void nat_diagnose(const struct host *h, yyjson_mut_val *findings);

#endif
