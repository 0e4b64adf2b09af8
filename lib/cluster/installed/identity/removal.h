/* Ends the access of a machine that leaves. API servers read kube/access/auth/removed.h's Secret.
 * Stores get a revocation list, from `removedServers` in the cluster's settings. */
#ifndef CLUSTER_INSTALLED_REMOVAL_H
#define CLUSTER_INSTALLED_REMOVAL_H

#include "cluster/installed/identity/shared.h"
#include "kube/access/auth/removed.h"

#define REMOVAL_SECRET SHARED_SECRETS "/" KUBE_REMOVED_SECRET
/* A worker cannot write the Secret. With this label on its Node, it asks the servers to. */
#define REMOVAL_LABEL "keelson.io/leaving"

/* Gives a machine that is joining the tags for its certificates. The caller saves the state. */
bool removal_admit(struct host *h, struct api *api);
/* Whether the API server has refused the request because this machine was removed. */
bool removal_is_reported(struct api_response r);

/* Refuses the certificates of the node `name` (may be NULL), and of all removed servers. */
bool removal_revoke(const struct host *h, struct api *api, const char *name);
/* On a worker: has a server delete its Node and revoke its certificates. Prints nothing. */
bool removal_request(const struct host *h, struct api *api);
/* On a server: carries out such requests. */
bool removal_serve(const struct host *h, struct api *api);

#endif
