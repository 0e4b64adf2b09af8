/* Credential plugins: the `exec` entry of a user in a kubeconfig. */
#ifndef CLUSTER_SCRIPT_PLUGIN_H
#define CLUSTER_SCRIPT_PLUGIN_H

#include "cluster/script/scratch.h"

/* If `user` has a plugin, replaces it with the credentials that it prints, and sets `*expires_s`.
 * Blocks while it runs. Prints errors. */
bool plugin_apply(yyjson_mut_val *user, yyjson_mut_val *cluster, int64_t *expires_s);

#endif
