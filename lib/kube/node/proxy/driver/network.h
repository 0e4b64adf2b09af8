/* The pod network at work: follows the nodes and keeps this one's CNI configuration, its routes to
 * the pods of others, and the rules for who leaves the cluster (kube/node/proxy/pod_network.h).
 *
 * All of it stays when the process ends. Loop thread. */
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
    uint32_t sync_ms;   /* how often it looks whether all is still in place */
};

/* KVS_E_NOMEM. */
KVS_MUST_USE int proxy_network_open(const struct proxy_network_options *options,
                                    struct proxy_network **ret_network);

/* After the worker's end, or before the loop's beginning. NULL is allowed. */
void proxy_network_close(struct proxy_network *n);

/* Takes routes and rules back. Blocking. */
void proxy_network_clean(void);

#endif
