/* Nodes and services as a provider gets to see them: Kubernetes' objects without what only concerns
 * the cluster, such as heartbeats, images and managed fields. */
#ifndef KUBE_CLOUD_OBJECTS_H
#define KUBE_CLOUD_OBJECTS_H

#include <stdbool.h>

#include "kube/control/cloud/ask.h"

#define CLOUD_UNINITIALIZED "node.cloudprovider.kubernetes.io/uninitialized"
#define CLOUD_SHUT_DOWN     "node.cloudprovider.kubernetes.io/shutdown"

/* Name, uid, labels, annotations, providerID and addresses. NULL after a failure, as all of this.
 */
yyjson_mut_val *cloud_show_node(struct control_sync *s, yyjson_mut_val *node);

/* Name, namespace, uid, labels, annotations and spec. */
yyjson_mut_val *cloud_show_service(struct control_sync *s, yyjson_mut_val *service);

/* Asks `method` about the node's instance, unless an earlier sync has: then there is an answer, and
 * it is true. What was said about an earlier node of this name is no answer. */
bool cloud_ask_about(struct control_sync *s,
                     yyjson_mut_val *node,
                     const char *method,
                     struct cloud_answer *ret_answer);

/* Whatever its effect; NULL if there is none. */
yyjson_mut_val *cloud_find_taint(yyjson_mut_val *node, const char *key);
void cloud_remove_taint(yyjson_mut_val *node, const char *key);

#endif
