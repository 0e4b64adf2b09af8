/* Whether a pod may be on a node, by what both say of each other: labels, names, taints. */
#ifndef KUBE_CONTROLLERS_NODE_MATCH_H
#define KUBE_CONTROLLERS_NODE_MATCH_H

#include <stdbool.h>

#include "kube/control/runner/control.h"
#include "kube/object/pod/needs.h"

/* Checks nodeName, nodeSelector and required node affinity. `needs` was read from `spec`. */
bool node_match_spec(const struct kube_item *node,
                     yyjson_mut_val *spec,
                     const struct kube_needs *needs);

/* The taints of a node, NULL if it has none. */
yyjson_mut_val *node_match_taints(struct control_sync *s, const struct kube_item *node);

/* True if two states of a node say the same about which pods it takes. */
bool node_match_is_same(const struct kube_item *a, const struct kube_item *b);

#endif
