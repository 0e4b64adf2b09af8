/* The kubelet's feature gates. Four can be switched. The others are fixed, and an attempt to
 * change one gives a warning. Any thread. */
#ifndef KUBE_KUBELET_GATES_H
#define KUBE_KUBELET_GATES_H

#include <stdbool.h>

#include "base/buf.h"

struct kubelet_gates {
    bool no_graceful_shutdown;  /* GracefulNodeShutdown=false */
    bool no_server_certificate; /* RotateKubeletServerCertificate=false */
    bool no_swap;               /* NodeSwap=false */
    bool fine_authorization;    /* KubeletFineGrainedAuthz=true */
};

/* Applies "A=true,B=false" to `gates`. Appends a line to `warnings` for each gate that will have no
 * effect. */
void kubelet_gates_read(const char *list, struct kubelet_gates *gates, struct buf *warnings);

#endif
