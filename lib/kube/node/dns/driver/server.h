/* The kube-dns process: serves the Corefile's server blocks from the cluster's objects, with health
 * and metrics endpoints. At most one per process, because it handles signals. */
#ifndef KUBE_DNS_SERVER_H
#define KUBE_DNS_SERVER_H

#include "base/attr.h"
#include "base/log.h"
#include "kvstore/types.h"

struct dns_server_options {
    const char *corefile;
    unsigned port;          /* default for zones without one */
    const char *kubeconfig; /* unless the Corefile names one; NULL: in-cluster configuration */
    enum log_level log_level;
    /* Writes lines of the plugin `log`. */
    void (*print)(void *ctx, struct kvs_view lines);
    /* Called when it starts serving. May be NULL. */
    void (*ready)(void *ctx);
    void *ctx;
};

/* Only validates the Corefile. Errors have a message with file and line. */
KVS_MUST_USE int dns_server_check(const struct dns_server_options *options,
                                  struct kvs_error *error);

/* Blocks until SIGTERM, SIGINT, or an error, which `error` describes. */
KVS_MUST_USE int dns_server_run(const struct dns_server_options *options, struct kvs_error *error);

#endif
