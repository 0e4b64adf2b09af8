/* A provider that runs as a separate process, on a unix socket; message.h has the protocol. The
 * connection is opened on demand, and reopened after it closes. */
#ifndef KUBE_CLOUD_SOCKET_H
#define KUBE_CLOUD_SOCKET_H

#include "base/log.h"
#include "kube/control/cloud/provider.h"
#include "loop/loop.h"

struct cloud_socket_options {
    struct loop *loop;
    struct log *log;     /* may be NULL */
    const char *path;    /* "/run/my-cloud.sock" or "unix:///run/my-cloud.sock" */
    uint64_t timeout_ms; /* for a response */
};

/* KVS_E_ADDRESS: not a valid socket path. */
KVS_MUST_USE int cloud_socket_open(const struct cloud_socket_options *options,
                                   struct cloud_provider **ret_provider);

#endif
