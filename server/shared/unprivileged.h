/* The children in which the kubelet and kube-proxy read what others send. */
#ifndef SHARED_UNPRIVILEGED_H
#define SHARED_UNPRIVILEGED_H

#include <sys/types.h>

#include "flags/process_flags.h"
#include "loop/loop.h"

struct unprivileged {
    bool uses_tls; /* set by the caller */
    pid_t pid;     /* 0: it was not started */
    int socket;
};

/* Runs the loop until the parent is gone. */
typedef void unprivileged_fn(struct loop *l, int socket, const struct process_flags *flags);

/* Forks a child that calls `run` with CONFINE_ANSWERS, and then ends. It inherits limits and
 * memory, so call this after setting the former and before reading a secret. KVS_E_IO, KVS_E_TLS.
 */
KVS_MUST_USE int unprivileged_start(struct unprivileged *child,
                                    const char *name,
                                    unprivileged_fn *run,
                                    const struct process_flags *flags,
                                    struct kvs_error *error);

/* The child of rpc/front.h. */
unprivileged_fn unprivileged_serve_ports;

/* Waits for the child's end, so that its ports are free when this process has ended. */
void unprivileged_stop(const struct unprivileged *child);

#endif
