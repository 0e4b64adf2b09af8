/* Routes to the service ranges, for a node without a default route. The kernel refuses a connection
 * that has no route before any rule can redirect it. Blocking; any thread. */
#ifndef KUBE_PROXY_SERVICE_ROUTES_H
#define KUBE_PROXY_SERVICE_ROUTES_H

#include "kube/node/proxy/settings.h"
#include "kvstore/err.h"

enum { SERVICE_ROUTES_PROTOCOL = 76 };

/* Adds a route through the interface `device` (0: none is known) for each range whose family has no
 * default route, and removes our others. KVS_E_UNAVAILABLE, with a message in `error`. */
int service_routes_apply(const struct kube_ip_range *ranges,
                         size_t n_ranges,
                         unsigned device,
                         struct kvs_error *error);

#endif
