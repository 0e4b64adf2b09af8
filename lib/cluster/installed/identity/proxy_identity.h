/* kube-proxy has a certificate of its own unless a server runs release 0.3.0, which would neither
 * sign it nor let it annotate its Node. Without one it uses the node's. */
#ifndef CLUSTER_INSTALLED_PROXY_IDENTITY_H
#define CLUSTER_INSTALLED_PROXY_IDENTITY_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

/* Gets, renews or removes it. A server also takes the proxy's role from the nodes. */
bool proxy_identity_sync(const struct host *h, struct api *api, bool renew);

#endif
