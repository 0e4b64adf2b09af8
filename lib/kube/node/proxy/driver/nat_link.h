/* The device for traffic from and to nodes behind NAT. Another process creates it and carries its
 * packets. Blocking; any thread. */
#ifndef KUBE_PROXY_NAT_LINK_H
#define KUBE_PROXY_NAT_LINK_H

#include "kube/node/proxy/pod_network.h"
#include "kvstore/err.h"

/* If the device exists, brings it up with the gateway addresses of `pods` and no others.
 * KVS_E_UNAVAILABLE, with a message in `error`. */
int nat_link_apply(const struct proxy_ranges *pods, struct kvs_error *error);

#endif
