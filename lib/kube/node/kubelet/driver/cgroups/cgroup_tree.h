/* The kernel's cgroups, v1 or v2. Paths come from kubelet_cgroup_path. Any thread. Blocking; with
 * `systemd`, until systemd responds. */
#ifndef KUBELET_CGROUP_TREE_H
#define KUBELET_CGROUP_TREE_H

#include "kube/node/kubelet/driver/volumes/folder.h"
#include "kube/node/kubelet/resources/resources.h"
#include "kube/node/kubelet/resources/usage.h"

/* 1 or 2. */
int cgroup_tree_version(void);

/* False if this process may not create cgroups. Then the runtime may not either. */
bool cgroup_tree_is_writable(void);
bool cgroup_tree_exists(const char *path);

bool cgroup_tree_has_controller(const char *name);

/* True if the memory files of version 2 can be set, such as those of struct kubelet_memory_qos. */
bool cgroup_tree_has_unified_memory(void);
/* True if the cgroup has a memory.min. */
bool cgroup_tree_is_protected(const char *path);

/* The cgroup version if swap can be limited in the existing cgroup `path`, else 0. */
int cgroup_tree_swap_version(const char *path);

/* Creates the cgroup and its parents, and sets its limits. KVS_E_UNSUPPORTED: the cgroup exists,
 * but a limit's controller is missing. KVS_E_IO. Both set `error`. */
KVS_MUST_USE int cgroup_tree_apply(const char *path,
                                   bool systemd,
                                   const struct kubelet_machine *machine,
                                   const struct kubelet_resources *limits,
                                   struct kvs_error *error);

/* Removes the cgroup, if it exists, and those below it, and kills their processes. KVS_E_IO if
 * systemd refuses, or if processes are left after a second; sets `error`. */
KVS_MUST_USE int cgroup_tree_remove(const char *path, bool systemd, struct kvs_error *error);

/* The same for a container's cgroup. */
KVS_MUST_USE int
cgroup_tree_kill_container(const char *pod_path, const char *id, struct kvs_error *error);

/* The number of processes and threads, and the memory in use minus the inactive file cache. 0 if
 * they cannot be read. */
uint64_t cgroup_tree_processes(const char *path);
uint64_t cgroup_tree_working_bytes(const char *path);
uint64_t cgroup_tree_container_bytes(const char *pod_path, const char *id);
/* Unsets the CPU and memory limits that are lower than the cgroup's present ones. */
void cgroup_tree_drop_lower(const char *path, struct kubelet_resources *limits);
/* Sets `cgroup`, `pressure` if that is requested, and `usage` if the cgroup has any. */
void cgroup_tree_measure(const char *path,
                         int64_t at_ms,
                         bool with_pressure,
                         struct kubelet_container_usage *to);
/* The same for a pod and its containers, from the cgroups at and below `cgroup_path`. */
void cgroup_tree_measure_pod(struct kubelet_pod_usage *pod,
                             int64_t at_ms,
                             bool with_io,
                             bool with_pressure,
                             struct arena *arena);
/* The cgroup of this process. False if it is not known. */
bool cgroup_tree_own_path(char ret_path[PATH_BYTES]);
/* Leaves `ret` unchanged with cgroup v1. */
void cgroup_tree_pressure(const char *path, struct kubelet_psi ret[KUBELET_PSI_COUNT]);

#endif
