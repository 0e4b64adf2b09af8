/* How the commands that work on any cluster choose one: preview, history and dashboard. */
#ifndef KEELSON_USER_CLUSTER_H
#define KEELSON_USER_CLUSTER_H

#include "cluster/plan/paths.h"
#include "cluster/script/upstream.h"
#include "local_flags.h"

#define USER_CLUSTER_HELP                                                                          \
    "the kubeconfig (default: $KUBECONFIG, ~/.kube/config, that of the running local cluster, "    \
    "or " HOST_ADMIN ")"

/* clang-format off */
#define USER_CLUSTER_FLAGS                                                                         \
    {NULL, "dir", FLAG_STRING, &local_given.options.dir, "DIR",                                    \
     "the local cluster in this directory"},                                                       \
    {NULL, "cluster", FLAG_STRING, &local_given.options.cluster, "NAME",                           \
     "the local cluster of this name"}
/* clang-format on */

/* Whether one of these flags is given. */
bool user_cluster_is_named(void);

/* As upstream_load, with that default if `u->files` is NULL. Says so if another command would have
 * chosen another cluster. */
bool user_cluster_load(struct upstream *u);

/* The same for the dashboard, to which this machine's own cluster comes before ~/.kube/config.
 * `ret_local` gets the local cluster that it may be showing. */
bool user_cluster_load_nearest(struct upstream *u, struct cluster *ret_local);

#endif
