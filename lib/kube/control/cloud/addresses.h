/* A node's addresses: what the cloud says, arranged as the node wants it. */
#ifndef KUBE_CLOUD_ADDRESSES_H
#define KUBE_CLOUD_ADDRESSES_H

#include <stdbool.h>

#include "kube/control/runner/control.h"

/* The addresses that the node should have, a new list: the cloud's, and the node's own host name if
 * the cloud has none. An address that was given to the kubelet (--node-ip) is the only one of its
 * type. `ret_addresses` is NULL if the cloud gave none. False: it does not know the kubelet's. */
bool cloud_arrange_addresses(struct control_sync *s,
                             yyjson_mut_val *node,
                             yyjson_mut_val *given,
                             yyjson_mut_val **ret_addresses);

/* In any order: a cloud need not keep to one. */
bool cloud_is_same_addresses(yyjson_mut_val *a, yyjson_mut_val *b);

#endif
