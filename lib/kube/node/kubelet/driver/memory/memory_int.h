/* The state of the static memory policy, shared by the files of this directory. */
#ifndef KUBELET_MEMORY_INT_H
#define KUBELET_MEMORY_INT_H

#include "kube/node/kubelet/driver/memory/memory.h"

/* An init container keeps only the bytes that later containers of its pod have not taken over. */
struct memory_assignment {
    struct list node;
    struct memory_share share;
    const char *container;
    char uid[]; /* followed by the container's name */
};

struct memory {
    struct kubelet *kubelet;
    char types[MEMORY_TYPES_MAX][sizeof "hugepages-" + KUBE_QUANTITY_TEXT_MAX];
    size_t n_types;
    struct memory_share allocatable[KUBELET_NUMA_MAX];
    unsigned empty_nodes; /* the kernel refuses them in a cpuset */
    struct list assignments;
};

/* --- state.c: the assignments, and ROOT/memory_manager_state ---------------------------------- */

void memory_remember(struct memory *m,
                     const char *uid,
                     const char *container,
                     const struct memory_share *share);
void memory_forget(struct memory_assignment *a);

/* With `container` NULL, the share of any container of the pod. */
const struct memory_share *
memory_find(const struct memory *m, const char *uid, const char *container);

/* Errors as memory_open. */
KVS_MUST_USE int memory_load(struct memory *m, struct kvs_error *error);
KVS_MUST_USE int memory_store(const struct memory *m, struct kvs_error *error);
KVS_MUST_USE int memory_discard(const struct kubelet *k, struct kvs_error *error);

#endif
