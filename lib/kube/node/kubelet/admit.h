/* Whether a node takes a pod that somebody has bound to it. The scheduler has asked the same, but
 * it may have been wrong about the node, and not every pod comes from it. Reasons and messages are
 * Kubernetes' own. Pure; any thread. */
#ifndef KUBE_KUBELET_ADMIT_H
#define KUBE_KUBELET_ADMIT_H

#include "kube/object/json/json.h"
#include "kube/object/pod/amounts.h"

/* Of what a node runs short: bits. */
enum kubelet_pressure {
    KUBELET_MEMORY_PRESSURE = 1,
    KUBELET_DISK_PRESSURE = 2,
    KUBELET_PID_PRESSURE = 4,
};

/* A node as pods find it. */
struct kubelet_place {
    const char *name;
    yyjson_mut_val *node; /* its object: labels, taints, what others have declared it to have */
    const struct kube_amounts *allocatable;
    yyjson_mut_val *const *pods; /* those that it has taken */
    size_t n_pods;
    const char *sysctls; /* kubelet_sysctls_allow */
    unsigned pressures;
};

struct kubelet_verdict {
    const char *reason; /* NULL: it may run */
    const char *message;
    size_t *victims; /* of the place's pods: they have to go first */
    size_t n_victims;
};

/* What the node cannot do without: pods from files, and those with a system's priority. The
 * annotation kubernetes.io/config.source has to be the kubelet's own, not the user's. */
bool kubelet_is_critical(yyjson_mut_val *pod);

/* Texts and lists are `arena`'s. KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_admit(const struct kubelet_place *place,
                               yyjson_mut_val *pod,
                               struct arena *arena,
                               struct kubelet_verdict *ret_verdict);

#endif
