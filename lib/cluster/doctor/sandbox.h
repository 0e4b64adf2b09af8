/* A pod's position without a container: a network namespace that keelson-cni has connected. It has
 * no name, so the kernel removes it and its interfaces with this process. */
#ifndef CLUSTER_DOCTOR_SANDBOX_H
#define CLUSTER_DOCTOR_SANDBOX_H

#include <sys/types.h>

#include "cluster/script/scratch.h"

struct sandbox {
    int home; /* the namespaces */
    int pod;
    int lifeline; /* once it is closed, `cleaner` releases the pod's addresses */
    pid_t cleaner;
    unsigned mtu;
    const char *plugin;
};

/* `subnets` is a list of the node's ranges. Returns NULL, or the reason for a failure. Call
 * sandbox_close in either case. */
const char *sandbox_open(struct sandbox *s, yyjson_mut_val *subnets, bool has_private_cni);
void sandbox_close(struct sandbox *s);
/* Sockets that are made between these two are the pod's. */
void sandbox_enter(const struct sandbox *s);
void sandbox_leave(const struct sandbox *s);

#endif
