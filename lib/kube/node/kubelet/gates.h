/* Feature gates of the kubelet. Two can be turned off; for the others, this kubelet behaves in one
 * way, and says so if it is asked for the other. Any thread. */
#ifndef KUBE_KUBELET_GATES_H
#define KUBE_KUBELET_GATES_H

#include <stdbool.h>

#include "base/buf.h"

struct kubelet_gates {
    bool no_graceful_shutdown;  /* GracefulNodeShutdown=false */
    bool no_server_certificate; /* RotateKubeletServerCertificate=false */
};

/* Applies "A=true,B=false" to `gates`. Appends a line to `warnings` for each gate that will have no
 * effect. */
void kubelet_gates_read(const char *list, struct kubelet_gates *gates, struct buf *warnings);

#endif
