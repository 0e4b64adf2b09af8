/* The pod network's driver: watches the nodes, and maintains this node's CNI configuration, its
 * routes to other nodes' pods, the tunnel, and the rules (kube/node/proxy/pod_network.h).
 *
 * All of these stay in place when the process exits. Loop thread. */
#ifndef KUBE_PROXY_NETWORK_H
#define KUBE_PROXY_NETWORK_H

#include "base/log.h"
#include "kube/storage/client/https.h"
#include "kube/node/proxy/driver/worker.h"
#include "kube/node/proxy/settings.h"
#include "kvstore/err.h"

struct proxy_network;

/* All borrowed until it is closed. */
struct proxy_network_options {
    struct loop *loop;
    struct log *log; /* may be NULL */
    struct kube_https *https;
    struct proxy_worker *worker;
    const struct proxy_settings *settings;
    const char *node;   /* this node's name */
    const char *folder; /* for the CNI configuration */
    uint32_t sync_ms;   /* interval of checks that all is still in place */
};

/* If WireGuard is requested and not available, the errors of wireguard_prepare; routes of an
 * earlier mode are then blocked. */
KVS_MUST_USE int proxy_network_open(const struct proxy_network_options *options,
                                    struct proxy_network **ret_network,
                                    struct kvs_error *error);

/* Call after the worker has ended, or before the loop runs. NULL is allowed. */
void proxy_network_close(struct proxy_network *n);

/* Removes the routes, rules and devices, also those of keelson-cni, and the conntrack entries that
 * lead to pods. Blocking. KVS_E_UNAVAILABLE, KVS_E_INTERNAL, with a message in `error`. */
KVS_MUST_USE int proxy_network_clean(struct kvs_error *error);

#endif
