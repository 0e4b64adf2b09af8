/* Computes a node's addresses from the cloud provider's list and the node's settings. */
#ifndef KUBE_CLOUD_ADDRESSES_H
#define KUBE_CLOUD_ADDRESSES_H

#include <stdbool.h>

#include "kube/control/runner/control.h"

/* Builds the node's new address list: the cloud's addresses, and the node's host name if the cloud
 * has none. An address given to the kubelet (--node-ip) is the only one of its type.
 * `ret_addresses` is NULL if the cloud returned none. False if the cloud does not list the
 * kubelet's address. */
bool cloud_arrange_addresses(struct control_sync *s,
                             yyjson_mut_val *node,
                             yyjson_mut_val *given,
                             yyjson_mut_val **ret_addresses);

/* Ignores the order, which a cloud need not keep stable. */
bool cloud_is_same_addresses(yyjson_mut_val *a, yyjson_mut_val *b);

#endif
