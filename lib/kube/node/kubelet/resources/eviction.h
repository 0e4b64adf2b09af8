/* Decides which pods to evict when a node is low on memory, disk or PIDs. Reasons, order and
 * messages are those of Kubernetes. Pure; any thread.
 *
 *   measured --> a threshold is met --> its grace period ends --> pods are evicted one at a time
 *                       `--> a pressure condition, reported until the transition period has passed
 *
 * Once eviction has begun, a threshold stays met until the minimum reclaim is available too. */
#ifndef KUBE_KUBELET_EVICTION_H
#define KUBE_KUBELET_EVICTION_H

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kube/node/kubelet/admission/admit.h"
#include "kube/node/kubelet/resources/thresholds.h"
#include "kube/node/kubelet/resources/usage.h"

enum { KUBELET_PRESSURES = 3 };

struct kubelet_observation {
    int64_t available;
    int64_t capacity; /* 0: unknown */
};

/* All zero at first. */
struct kubelet_eviction {
    int64_t met_ms[2 * KUBELET_SIGNAL_COUNT]; /* since when each threshold is met; 0: not met */
    bool acted[2 * KUBELET_SIGNAL_COUNT];     /* it triggers evictions */
    int64_t pressure_ms[KUBELET_PRESSURES];   /* when one was last seen; 0: never */
};

/* Records the observations made at `now_ms`. Returns the threshold to act on, or NULL. `observed`
 * has an item for each signal. */
const struct kubelet_threshold *kubelet_eviction_look(struct kubelet_eviction *e,
                                                      const struct kubelet_thresholds *thresholds,
                                                      const struct kubelet_observation *observed,
                                                      int64_t now_ms);

/* Bits of enum kubelet_pressure that were seen less than `period_ms` ago. */
unsigned
kubelet_eviction_pressures(const struct kubelet_eviction *e, int64_t period_ms, int64_t now_ms);

/* "memory", "ephemeral-storage", "inodes" or "pids" */
const char *kubelet_signal_resource(enum kubelet_signal signal);

/* --- choosing pods ---------------------------------------------------------------------------- */

struct kubelet_candidate {
    yyjson_mut_val *pod;
    const struct kubelet_pod_usage *usage; /* NULL: not known */
    uint64_t processes;
    size_t at; /* for the caller's use */
};

/* Sorts into eviction order: pods that exceed their requests first, then by priority, then by the
 * excess. `own_image_disk`: images and writable layers are on a separate disk. */
void kubelet_eviction_rank(struct kubelet_candidate *candidates,
                           size_t n,
                           enum kubelet_signal signal,
                           bool own_image_disk);

/* Appends the pod's eviction message for this threshold. */
void kubelet_eviction_message(const struct kubelet_candidate *candidate,
                              const struct kubelet_threshold *threshold,
                              const struct kubelet_observation *observed,
                              struct buf *to);

/* --- limits of single pods -------------------------------------------------------------------- */

/* True if the pod has limits on local ephemeral storage. */
bool kubelet_limits_disk(yyjson_mut_val *pod);

/* Their eviction signals, as in the metric kubelet_evictions. */
#define KUBELET_EMPTYDIR_LIMIT  "emptydirfs.limit"
#define KUBELET_POD_LIMIT       "ephemeralpodfs.limit"
#define KUBELET_CONTAINER_LIMIT "ephemeralcontainerfs.limit"

/* If the pod exceeds one of these limits, returns the signal and appends a message; else NULL. Only
 * bytes on disk count. */
const char *kubelet_exceeds_disk(const struct kubelet_candidate *candidate,
                                 bool own_image_disk,
                                 struct buf *to);

#endif
