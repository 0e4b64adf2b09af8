/* Routes to the pods of other nodes, in the kernel's main table. Ours have their own protocol
 * number (`ip route show proto 75`), and no other route is ever touched. Blocking; any thread. */
#ifndef KUBE_PROXY_ROUTES_H
#define KUBE_PROXY_ROUTES_H

#include "base/buf.h"
#include "kube/node/proxy/pod_network.h"
#include "kvstore/err.h"

enum { ROUTES_PROTOCOL = 75 };

/* Makes our routes match `routes`, which are sorted by pod_route_compare. Continues after a
 * failure, and then returns KVS_E_UNAVAILABLE with the first one in `error`. KVS_E_NOMEM.
 * `tunnel`: the index of its device; with 0, routes through the tunnel are left out. */
int routes_apply(const struct pod_route *routes,
                 size_t n_routes,
                 unsigned tunnel,
                 struct kvs_error *error);

/* Appends the destinations of our routes to `to`, as struct kube_ip_range. 0 or an errno. */
KVS_MUST_USE int routes_destinations(struct buf *to);

/* Makes the destinations of our routes unreachable, until the next routes_apply. */
void routes_block(void);

#endif
