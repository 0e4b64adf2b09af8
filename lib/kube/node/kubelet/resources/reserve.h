/* A node's allocatable resources: its capacity less the system's reservations. Any thread. */
#ifndef KUBE_KUBELET_RESERVE_H
#define KUBE_KUBELET_RESERVE_H

#include "kube/node/kubelet/resources/thresholds.h"
#include "kube/object/pod/amounts.h"

/* The huge pages of one size that the kernel has set aside. */
struct kubelet_page_pool {
    int64_t page_bytes;
    int64_t total_bytes;
};

/* The machine's resources and its pod limit. */
struct kubelet_capacity {
    unsigned cpus;
    int64_t memory_bytes;
    int64_t disk_bytes;
    bool is_disk_decimal;
    unsigned pods_max;
    const struct kubelet_page_pool *pools;
    size_t n_pools;
};

struct kubelet_reserves {
    const char *kube;   /* for kubelet and runtime: "cpu=100m,memory=1Gi,ephemeral-storage=1Gi" */
    const char *system; /* for other processes, likewise */
    const struct kubelet_thresholds *thresholds; /* the hard ones are subtracted too */
};

/* Uses the names of status.capacity. Strings and items are in `arena`. */
struct kube_amounts kubelet_capacity_amounts(const struct kubelet_capacity *capacity,
                                             struct arena *arena);

/* Computes what is left for pods. KVS_E_INVALID, with a message in `why`: the reservations are
 * invalid or exceed the capacity. */
KVS_MUST_USE int kubelet_allocatable_amounts(const struct kube_amounts *capacity,
                                             const struct kubelet_reserves *reserves,
                                             struct arena *arena,
                                             struct kube_amounts *ret_amounts,
                                             struct buf *why);

/* The cpu of both reservations together, rounded up to whole CPUs. Invalid amounts count as 0. */
int64_t kubelet_reserved_cpus(const char *kube, const char *system);

/* Subtracts the huge pages from the memory, which they are no part of for pods. */
void kubelet_allocatable_less_pages(struct kube_amounts *allocatable);

/* Appends `{"cpu":"2",...}`. */
void kubelet_amounts_write(const struct kube_amounts *amounts, struct buf *to);

/* Likewise, as a merge patch for the node's status.allocatable. Resources that others added to the
 * capacity ("example.com/gpu") are included; those they removed are deleted. `node` may be NULL. */
void kubelet_allocatable_write(const struct kube_amounts *own,
                               yyjson_mut_val *node,
                               struct buf *to);

#endif
