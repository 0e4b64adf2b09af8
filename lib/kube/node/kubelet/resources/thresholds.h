/* Eviction thresholds for a node's memory, disks and PIDs. The syntax is that of the kubelet's
 * flags; configuration files use maps for the same settings. Any thread. */
#ifndef KUBE_KUBELET_THRESHOLDS_H
#define KUBE_KUBELET_THRESHOLDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

/* Each signal measures the amount that is still available. */
enum kubelet_signal {
    KUBELET_MEMORY_AVAILABLE,
    KUBELET_NODEFS_AVAILABLE, /* where volumes and logs are */
    KUBELET_NODEFS_INODES,
    KUBELET_IMAGEFS_AVAILABLE, /* where the runtime keeps images and writable layers */
    KUBELET_IMAGEFS_INODES,
    KUBELET_PID_AVAILABLE,
    KUBELET_SIGNAL_COUNT,
};

/* "memory.available" */
const char *kubelet_signal_name(enum kubelet_signal signal);

/* An amount, or a fraction of the capacity. */
struct kubelet_part {
    int64_t amount;
    float share; /* 0: use `amount` */
};

int64_t kubelet_part_of(const struct kubelet_part *part, int64_t capacity);

struct kubelet_threshold {
    enum kubelet_signal signal;
    bool soft;                   /* evicted pods get a grace period */
    struct kubelet_part least;   /* pods are evicted below this */
    struct kubelet_part reclaim; /* eviction continues until this much more is available */
    int64_t grace_ms;            /* how long a soft threshold must be met */
};

struct kubelet_thresholds {
    struct kubelet_threshold items[2 * KUBELET_SIGNAL_COUNT]; /* hard ones first */
    size_t n;
};

#define KUBELET_EVICTION_HARD                                                                      \
    "memory.available<100Mi,nodefs.available<10%,nodefs.inodesFree<5%,imagefs.available<15%,"      \
    "imagefs.inodesFree<5%"

/* The kubelet's eviction settings. */
struct kubelet_eviction_texts {
    const char *hard;    /* "memory.available<100Mi,nodefs.available<10%" */
    const char *soft;    /* likewise */
    const char *grace;   /* of soft ones: "memory.available=1m30s" */
    const char *reclaim; /* "nodefs.available=500Mi" */
};

/* KVS_E_INVALID, with Kubernetes' message in `why`. */
KVS_MUST_USE int kubelet_thresholds_read(const struct kubelet_eviction_texts *texts,
                                         struct kubelet_thresholds *ret,
                                         struct buf *why);

#endif
