/* What the commands check and say about the pod network, which kube-proxy sets up. */
#ifndef CLUSTER_INSTALLED_NETWORK_H
#define CLUSTER_INSTALLED_NETWORK_H

#include "cluster/installed/state/given.h"
#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

/* Checks the setting `mtu`, and turns a text into a number. */
bool network_check_mtu(const char *key, yyjson_mut_val *value);
/* Whether `given` may be merged into the settings of `cluster`. */
bool network_check_merge(const struct cluster_state *cluster, const struct given *given);
/* Whether the kernel has the tunnel of the cluster's mode. */
bool network_check_kernel(const struct host *h);
/* Whether this server can change from the settings `before` to those in `h`. */
bool network_check_change(const struct host *h, const struct cluster_state *before);

/* Says how many nodes the pod range serves. */
void network_print_capacity(const struct host *h);
/* Whether the pod range has a part for this machine. */
bool network_check_room(const struct host *h, struct api *api);

/* For a machine without a default route: its address if it has only one. */
const char *network_only_address(void);

#endif
