/* Converts securityContext to CRI security contexts. Pure; results borrow from the pod, the image
 * and `arena`. */
#ifndef KUBE_CRI_SECURITY_H
#define KUBE_CRI_SECURITY_H

#include "kube/object/json/json.h"
#include "kube/node/kubelet/cri/message.h"

/* What the node and its runtime provide. */
struct cri_confinement {
    const char *root_dir; /* the kubelet's; seccomp profiles are in its subdirectory "seccomp" */
    bool seccomp_default; /* containers without a profile get the runtime's */
    bool apparmor;
    bool strict_groups;           /* supplementalGroupsPolicy: Strict */
    bool recursive_mounts;        /* recursiveReadOnly, with the pod's runtime handler */
    const int64_t *volume_groups; /* supplemental groups that the pod's volumes add */
    size_t n_volume_groups;
    Cri__UserNamespace *users; /* NULL: the node's */
};

#define CRI_NO_APPARMOR "Cannot enforce AppArmor: AppArmor is not enabled on the host"

/* Whether a field or an annotation of the pod asks for an AppArmor profile other than Unconfined.
 */
bool cri_needs_apparmor(yyjson_mut_val *pod);

/* KVS_E_INVALID: the node cannot provide what the pod asks for, and `error` says why;
 * KVS_E_NOMEM. */
KVS_MUST_USE int cri_sandbox_security(const struct cri_confinement *node,
                                      yyjson_mut_val *pod,
                                      struct arena *arena,
                                      Cri__LinuxSandboxSecurityContext **ret,
                                      struct kvs_error *error);

/* `image` is NULL if the runtime does not have it. Errors as above; KVS_E_INVALID also if
 * `runAsNonRoot` does not allow the user. */
KVS_MUST_USE int cri_container_security(const struct cri_confinement *node,
                                        yyjson_mut_val *pod,
                                        yyjson_mut_val *container,
                                        const Cri__Image *image,
                                        struct arena *arena,
                                        Cri__LinuxContainerSecurityContext **ret,
                                        struct kvs_error *error);

#endif
