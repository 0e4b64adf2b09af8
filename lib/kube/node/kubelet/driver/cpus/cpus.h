/* The CPU manager. Under the static policy, a container of a Guaranteed pod that requests whole
 * CPUs gets them for itself; all other containers share the rest. Under the policy none these
 * functions do nothing. Loop thread. */
#ifndef KUBELET_CPUS_H
#define KUBELET_CPUS_H

#include "kube/node/kubelet/resources/cpu_choice.h"
#include "kube/node/kubelet/driver/kubelet.h"

/* KVS_E_INVALID if the reserved CPUs or the stored assignments do not fit the machine; KVS_E_IO.
 * Sets `error`. */
KVS_MUST_USE int cpus_open(struct kubelet *k, struct kvs_error *error);
void cpus_close(struct kubelet *k);

/* Assigns CPUs to a container that needs some and has none. Errors as numa_assign. */
KVS_MUST_USE int cpus_assign(struct pod *p, yyjson_mut_val *container, struct kvs_error *error);

/* A quota would only throttle exclusive CPUs, so a pod that has some gets none. */
bool cpus_lift_quota(const struct pod *p);

/* Sets the cpuset of a new container, and lifts its quota if the CPUs are its own. */
void cpus_configure(const struct pod *p,
                    const char *container,
                    struct arena *arena,
                    Cri__LinuxContainerResources *to);

/* The container's own CPUs, and all that can be assigned. NULL: none. */
const struct kubelet_cpus *cpus_exclusive(const struct pod *p, const char *container);
const struct kubelet_cpus *cpus_assignable(const struct kubelet *k);

#endif
