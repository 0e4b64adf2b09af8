/* The memory manager. Under the policy Static, each container of a Guaranteed pod is confined to
 * NUMA nodes that have room for its memory and huge pages. Under the policy None these functions do
 * nothing. Loop thread. */
#ifndef KUBELET_MEMORY_H
#define KUBELET_MEMORY_H

#include "kube/node/kubelet/driver/kubelet.h"

/* Ordinary memory, then the machine's pools of huge pages. */
enum { MEMORY_TYPES_MAX = 1 + KUBELET_PAGE_SIZES_MAX };

struct memory_share {
    unsigned nodes;
    int64_t bytes[MEMORY_TYPES_MAX];
};

/* Call after numa_open. KVS_E_INVALID if reservedMemory or the stored assignments do not fit the
 * machine; KVS_E_IO. Sets `error`. */
KVS_MUST_USE int memory_open(struct kubelet *k, struct kvs_error *error);
void memory_close(struct kubelet *k);

/* Chooses the nodes of a container that needs some and has none. Errors as numa_assign. */
KVS_MUST_USE int memory_assign(struct pod *p, const char *container, struct kvs_error *error);

/* As devices_add_hints. */
void memory_add_hints(struct pod *p,
                      const char *container,
                      struct kubelet_numa_merge *to,
                      bool *may_change);

/* The container's cpuset.mems, in `arena`. NULL: any. */
const char *memory_cpuset(const struct pod *p, const char *container, struct arena *arena);

/* What a container has, and what each of KUBELET_NUMA_MAX nodes can give. NULL: nothing. */
const struct memory_share *memory_assigned(const struct pod *p, const char *container);
const struct memory_share *memory_allocatable(const struct kubelet *k);

/* "memory", "hugepages-2Mi" */
const char *memory_type_name(const struct kubelet *k, size_t type);

#endif
