/* The cluster that the user's kubectl talks to. */
#ifndef KEELSON_USER_CLUSTER_H
#define KEELSON_USER_CLUSTER_H

#include "cluster/plan/paths.h"
#include "cluster/script/upstream.h"

#define USER_CLUSTER_HELP                                                                          \
    "the kubeconfig (default: $KUBECONFIG, ~/.kube/config, that of the running local cluster, "    \
    "or " HOST_ADMIN ")"

/* As upstream_load, with that default if `u->files` is NULL. */
bool user_cluster_load(struct upstream *u);

#endif
