/* The kernel's cgroups, of version 1 or 2. Paths are those of kubelet_cgroup_path. Any thread;
 * blocking, and with `systemd` for as long as that takes. */
#ifndef KUBELET_CGROUP_TREE_H
#define KUBELET_CGROUP_TREE_H

#include "kube/node/kubelet/resources.h"
#include "kube/node/kubelet/usage.h"

/* False: this process, and so the runtime beside it, may not make cgroups. */
bool cgroup_tree_is_writable(void);

/* Creates the cgroup and its parents, and sets its limits. KVS_E_UNSUPPORTED: it exists, but the
 * controller for one of the limits does not; KVS_E_IO; in words in `error`. */
KVS_MUST_USE int cgroup_tree_apply(const char *path,
                                   bool systemd,
                                   const struct kubelet_resources *limits,
                                   struct kvs_error *error);

/* Removes it, if it exists and is empty. KVS_E_IO if systemd refuses, in words in `error`. */
KVS_MUST_USE int cgroup_tree_remove(const char *path, bool systemd, struct kvs_error *error);

/* Its processes and threads; its memory less the inactive file cache. 0 if they cannot be read. */
uint64_t cgroup_tree_processes(const char *path);
uint64_t cgroup_tree_working_bytes(const char *path);
/* Sets `cgroup` of those of the pod's containers that have one below its `cgroup_path`. */
void cgroup_tree_measure(struct kubelet_pod_usage *pod);

#endif
