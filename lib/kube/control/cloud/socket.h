/* A provider that is a program of its own, behind a unix socket: message.h is the protocol. The
 * connection is made when there is something to ask, and again after it has ended. */
#ifndef KUBE_CLOUD_SOCKET_H
#define KUBE_CLOUD_SOCKET_H

#include "base/log.h"
#include "kube/control/cloud/provider.h"
#include "loop/loop.h"

struct cloud_socket_options {
    struct loop *loop;
    struct log *log;     /* may be NULL */
    const char *path;    /* "/run/my-cloud.sock" or "unix:///run/my-cloud.sock" */
    uint64_t timeout_ms; /* for an answer */
};

/* KVS_E_ADDRESS: the path cannot be a socket's; KVS_E_NOMEM. */
KVS_MUST_USE int cloud_socket_open(const struct cloud_socket_options *options,
                                   struct cloud_provider **ret_provider);

#endif
