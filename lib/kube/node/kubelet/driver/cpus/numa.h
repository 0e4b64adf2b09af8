/* The topology manager: keeps the exclusive CPUs, the memory and the devices of a container, or of
 * a pod, on the same NUMA nodes. It has no state. What a container has already got decides where
 * the rest is. Loop thread. */
#ifndef KUBELET_NUMA_H
#define KUBELET_NUMA_H

#include "kube/node/kubelet/driver/kubelet.h"

/* KVS_E_INVALID, with `error` set, if a policy is set and the machine has too many nodes. */
KVS_MUST_USE int numa_open(struct kubelet *k, struct kvs_error *error);

/* Assigns memory and CPUs to the first `n_containers`, in turn. KVS_E_BUSY: a pod that is stopping
 * holds them; call again. Errors set `error`, and may set p->refusal. */
KVS_MUST_USE int numa_assign(struct pod *p, size_t n_containers, struct kvs_error *error);

/* The nodes for a container's next resource; 0: any. KVS_E_BUSY: a later attempt may succeed.
 * KVS_E_UNAVAILABLE: the policy refuses the pod, and p->refusal is set. Both set `error`. */
KVS_MUST_USE int
numa_align(struct pod *p, const char *container, unsigned *ret_nodes, struct kvs_error *error);

#endif
