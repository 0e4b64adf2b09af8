/* Workers behind NAT, which reach the servers but cannot be reached. Such a worker labels its Node,
 * and while any Node has the label, all machines run the tunnel (server/agent/tunnel.h). */
#ifndef CLUSTER_INSTALLED_NAT_H
#define CLUSTER_INSTALLED_NAT_H

#include "cluster/installed/state/state.h"
#include "cluster/plan/paths.h"
#include "cluster/script/api.h"
#include "kube/object/meta/behind_nat.h"

#define NAT_NODES "/api/v1/nodes?labelSelector=" NAT_LABEL
/* On a worker, the tunnel keeps a file for each server here: NAT_CONNECTED, or why it is not. */
#define NAT_STATES    HOST_RUN "/tunnel"
#define NAT_CONNECTED "connected"

/* The settings and the names of the keys that the tunnel reads at its start. */
const char *nat_tunnel_inputs(const struct host *h);

/* Updates this machine's Node and state; sync_local carries that out. */
bool nat_sync(struct host *h);
/* Waits until a worker's tunnel is connected to all servers that are Ready. */
bool nat_wait(const struct host *h, struct api *api);
void nat_diagnose(const struct host *h, yyjson_mut_val *findings);

#endif
