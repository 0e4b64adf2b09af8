/* kube-dns as a process: the Corefile's server blocks at their ports, the cluster's objects behind
 * them, and pages that tell how it is. Not more than one in a process: it handles its signals. */
#ifndef KUBE_DNS_SERVER_H
#define KUBE_DNS_SERVER_H

#include "base/attr.h"
#include "base/log.h"
#include "kvstore/types.h"

struct dns_server_options {
    const char *corefile;
    unsigned port;          /* of zones without one */
    const char *kubeconfig; /* where the Corefile names none; NULL: that of a pod in the cluster */
    enum log_level log_level;
    /* Writes lines of the plugin `log`. */
    void (*print)(void *ctx, struct kvs_view lines);
    /* It answers. May be NULL. */
    void (*ready)(void *ctx);
    void *ctx;
};

/* Reads the Corefile and nothing else. Errors in words, with file and line. */
KVS_MUST_USE int dns_server_check(const struct dns_server_options *options,
                                  struct kvs_error *error);

/* Blocks until SIGTERM or SIGINT, or an error, which `error` says in words. */
KVS_MUST_USE int dns_server_run(const struct dns_server_options *options, struct kvs_error *error);

#endif
