/* Nodes and services as they are sent to a provider: Kubernetes objects without cluster-internal
 * fields such as heartbeats, images and managed fields. */
#ifndef KUBE_CLOUD_OBJECTS_H
#define KUBE_CLOUD_OBJECTS_H

#include <stdbool.h>

#include "kube/control/cloud/ask.h"

#define CLOUD_UNINITIALIZED "node.cloudprovider.kubernetes.io/uninitialized"
#define CLOUD_SHUT_DOWN     "node.cloudprovider.kubernetes.io/shutdown"

/* Name, uid, labels, annotations, providerID and addresses. NULL on failure, here and below. */
yyjson_mut_val *cloud_show_node(struct control_sync *s, yyjson_mut_val *node);

/* Name, namespace, uid, labels, annotations and spec. */
yyjson_mut_val *cloud_show_service(struct control_sync *s, yyjson_mut_val *service);

/* Returns true and the response if an earlier sync called `method` for the node's instance;
 * otherwise sends the request. Ignores responses about an earlier node of the same name. */
bool cloud_ask_about(struct control_sync *s,
                     yyjson_mut_val *node,
                     const char *method,
                     struct cloud_answer *ret_answer);

/* Matches any effect; NULL if there is none. */
yyjson_mut_val *cloud_find_taint(yyjson_mut_val *node, const char *key);
void cloud_remove_taint(yyjson_mut_val *node, const char *key);

#endif
