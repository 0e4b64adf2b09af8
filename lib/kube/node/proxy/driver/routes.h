/* Routes to the pods of other nodes, in the kernel's main table. Ours carry a protocol number of
 * their own (`ip route show proto 75`), and no other route is ever touched. Blocking; any thread.
 */
#ifndef KUBE_PROXY_ROUTES_H
#define KUBE_PROXY_ROUTES_H

#include "kube/node/proxy/pod_network.h"
#include "kvstore/err.h"

enum { ROUTES_PROTOCOL = 75 };

/* Makes our routes those of the plan (sorted as pod_route_compare has it). What is refused stops
 * nothing else: KVS_E_UNAVAILABLE then, with the first one in `error`. KVS_E_NOMEM. */
int routes_apply(const struct pod_route *routes, size_t n_routes, struct kvs_error *error);

#endif
