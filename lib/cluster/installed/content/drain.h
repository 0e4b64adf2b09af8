/* Removes a node's pods. Also used for the nodes of a local cluster. */
#ifndef KEELSON_HOST_DRAIN_H
#define KEELSON_HOST_DRAIN_H

#include "cluster/script/api.h"

/* Cordons the node and deletes its pods, except static pods and those of DaemonSets. They get their
 * grace period, so the kubelet must be running. Gives up after 45 s. */
void drain_node(struct api *api, const char *name);
/* Deletes all its pods without a grace period, for a node whose kubelet has stopped for good. */
bool drain_delete_pods(struct api *api, const char *name);

#endif
