/* Admission of pods that are bound to this node. The scheduler makes the same checks, but its view
 * of the node may be stale, and some pods bypass it. Reasons and messages are those of Kubernetes.
 * Pure; any thread. */
#ifndef KUBE_KUBELET_ADMIT_H
#define KUBE_KUBELET_ADMIT_H

#include "kube/object/json/json.h"
#include "kube/object/pod/amounts.h"

/* Node pressure conditions, as bits. */
enum kubelet_pressure {
    KUBELET_MEMORY_PRESSURE = 1,
    KUBELET_DISK_PRESSURE = 2,
    KUBELET_PID_PRESSURE = 4,
};

/* The node's state for admission. */
struct kubelet_place {
    const char *name;
    yyjson_mut_val *node; /* the Node object: labels, taints, resources added by others */
    const struct kube_amounts *allocatable;
    yyjson_mut_val *const *pods; /* already admitted */
    size_t n_pods;
    const char *sysctls; /* kubelet_sysctls_allow */
    unsigned pressures;
    /* True for a resource of a device plugin, whose amount is checked later. NULL: there is none.
     */
    bool (*is_device)(void *ctx, struct kvs_view resource);
    void *ctx;
};

struct kubelet_verdict {
    const char *reason; /* NULL: admitted */
    const char *message;
    size_t *victims; /* indexes into the place's pods; they must be evicted first */
    size_t n_victims;
};

/* True for static pods and pods with a system priority. The annotation kubernetes.io/config.source
 * must have been set by the kubelet, not by the user. */
bool kubelet_is_critical(yyjson_mut_val *pod);

/* Strings and lists are allocated in `arena`. KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_admit(const struct kubelet_place *place,
                               yyjson_mut_val *pod,
                               struct arena *arena,
                               struct kubelet_verdict *ret_verdict);

/* Whether the CPU and memory that `wanted` adds to `pod` are free. If not, the reason is "Deferred"
 * or "Infeasible". */
struct kubelet_verdict kubelet_admit_resize(const struct kubelet_place *place,
                                            yyjson_mut_val *pod,
                                            yyjson_mut_val *wanted,
                                            struct arena *arena);

#endif
