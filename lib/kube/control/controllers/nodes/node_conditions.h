/* What the conditions of a node say, and what follows from it for pods. */
#ifndef KUBE_CONTROLLERS_NODE_CONDITIONS_H
#define KUBE_CONTROLLERS_NODE_CONDITIONS_H

#include "kube/control/runner/control.h"

#define TAINT_NOT_READY     "node.kubernetes.io/not-ready"
#define TAINT_UNREACHABLE   "node.kubernetes.io/unreachable"
#define TAINT_UNSCHEDULABLE "node.kubernetes.io/unschedulable"

/* Nobody has heard from the node's kubelet, so nobody knows what it would say. True if that was not
 * there yet. */
bool node_set_unknown(struct control_sync *s, yyjson_mut_val *node);

/* The taint against new pods that `i` stands for, from 0 on; NULL behind the last. `*ret_wanted`:
 * the node should have it. */
const char *node_schedule_taint(yyjson_mut_val *node, size_t i, bool *ret_wanted);

#endif
