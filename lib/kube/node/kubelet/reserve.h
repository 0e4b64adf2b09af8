/* What of a node its pods may use: all there is, less what is kept for the system. Any thread. */
#ifndef KUBE_KUBELET_RESERVE_H
#define KUBE_KUBELET_RESERVE_H

#include "kube/node/kubelet/thresholds.h"
#include "kube/object/pod/amounts.h"

/* What the machine has, and how many pods it may. */
struct kubelet_capacity {
    unsigned cpus;
    int64_t memory_bytes;
    int64_t disk_bytes;
    unsigned pods_max;
};

struct kubelet_reserves {
    const char *kube;   /* for kubelet and runtime: "cpu=100m,memory=1Gi,ephemeral-storage=1Gi" */
    const char *system; /* for other processes, likewise */
    const struct kubelet_thresholds *thresholds; /* hard ones: nobody gets to use that, either */
};

/* By the names of status.capacity; texts and items are `arena`'s. KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_capacity_amounts(const struct kubelet_capacity *capacity,
                                          struct arena *arena,
                                          struct kube_amounts *ret_amounts);

/* What is left of those for pods. KVS_E_INVALID, in words in `why`: the reserves make no sense, or
 * are more than there is; KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_allocatable_amounts(const struct kube_amounts *capacity,
                                             const struct kubelet_reserves *reserves,
                                             struct arena *arena,
                                             struct kube_amounts *ret_amounts,
                                             struct buf *why);

/* Appends `{"cpu":"2",...}`. */
void kubelet_amounts_write(const struct kube_amounts *amounts, struct buf *to);

/* Likewise, for a merge into status.allocatable of the node's object: what others have added to its
 * capacity ("example.com/gpu") is for pods, and what they have removed goes. `node` may be NULL. */
void kubelet_allocatable_write(const struct kube_amounts *own,
                               yyjson_mut_val *node,
                               struct buf *to);

#endif
