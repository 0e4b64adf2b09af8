/* The ranges of user and group IDs for pods with hostUsers: false. Each is recorded in
 * ROOT/pods/UID/userns, in the format of Kubernetes' kubelet. There is no other state. */
#ifndef KUBELET_USER_NAMESPACE_H
#define KUBELET_USER_NAMESPACE_H

#include "kube/node/kubelet/driver/kubelet.h"

#define USER_NAMESPACE_FILE "userns"

bool user_namespace_is_wanted(const struct pod *p);

/* The pod's mapping, in `arena`; the first call assigns a range. NULL for a pod that uses the
 * node's users. KVS_E_*; sets `error`. */
KVS_MUST_USE int user_namespace_of(const struct pod *p,
                                   struct arena *arena,
                                   Cri__UserNamespace **ret,
                                   struct kvs_error *error);

/* Applies the container's mapping, if it has one, to its mounts. */
void user_namespace_map_mounts(const Cri__ContainerConfig *config);

#endif
