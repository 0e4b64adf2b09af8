/* The tunnel device of the pod network, VXLAN or WireGuard, over netlink. Blocking; any thread. */
#ifndef KUBE_PROXY_TUNNEL_H
#define KUBE_PROXY_TUNNEL_H

#include "kube/node/proxy/pod_network.h"
#include "kvstore/err.h"

/* Makes the device and its peers match the plan, and removes a device that the plan does not have.
 * What is already right is not touched, so traffic continues. `private_key`: of WireGuard, else
 * NULL. `ret_index`: the device's; 0 if it is not usable. KVS_E_UNAVAILABLE, with a message in
 * `error`. */
int tunnel_apply(const struct pod_network_plan *plan,
                 const struct pod_key *private_key,
                 unsigned *ret_index,
                 struct pod_key *ret_public_key,
                 struct kvs_error *error);

/* Removes the devices except `kept` (may be NULL). 0 or an errno. */
int tunnel_remove(const char *kept);

#endif
