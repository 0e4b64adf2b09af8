/* How little of its memory, disks and processes a node may have left before it evicts pods. The
 * texts are those of the kubelet's flags; files say the same with maps. Any thread. */
#ifndef KUBE_KUBELET_THRESHOLDS_H
#define KUBE_KUBELET_THRESHOLDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

/* What is measured: the part that is left. */
enum kubelet_signal {
    KUBELET_MEMORY_AVAILABLE,
    KUBELET_NODEFS_AVAILABLE, /* where volumes and logs are */
    KUBELET_NODEFS_INODES,
    KUBELET_IMAGEFS_AVAILABLE, /* where the runtime keeps images and what containers write */
    KUBELET_IMAGEFS_INODES,
    KUBELET_PID_AVAILABLE,
    KUBELET_SIGNAL_COUNT,
};

/* "memory.available" */
const char *kubelet_signal_name(enum kubelet_signal signal);

/* An amount, or a share of what there is. */
struct kubelet_part {
    int64_t amount;
    float share; /* 0: `amount` counts */
};

int64_t kubelet_part_of(const struct kubelet_part *part, int64_t capacity);

struct kubelet_threshold {
    enum kubelet_signal signal;
    bool soft;                   /* pods may take their time to end */
    struct kubelet_part least;   /* with less than this, pods have to go */
    struct kubelet_part reclaim; /* once they go, until there is so much more than that */
    int64_t grace_ms;            /* how long there has to be less, if it is soft */
};

struct kubelet_thresholds {
    struct kubelet_threshold items[2 * KUBELET_SIGNAL_COUNT]; /* hard ones first */
    size_t n;
};

#define KUBELET_EVICTION_HARD                                                                      \
    "memory.available<100Mi,nodefs.available<10%,nodefs.inodesFree<5%,imagefs.available<15%,"      \
    "imagefs.inodesFree<5%"

/* What a kubelet is told. */
struct kubelet_eviction_texts {
    const char *hard;    /* "memory.available<100Mi,nodefs.available<10%" */
    const char *soft;    /* likewise */
    const char *grace;   /* of soft ones: "memory.available=1m30s" */
    const char *reclaim; /* "nodefs.available=500Mi" */
};

/* KVS_E_INVALID, in Kubernetes' words in `why`. */
KVS_MUST_USE int kubelet_thresholds_read(const struct kubelet_eviction_texts *texts,
                                         struct kubelet_thresholds *ret,
                                         struct buf *why);

#endif
