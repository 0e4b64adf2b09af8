/* Which pods have to go when a node runs short of memory, disk or processes, and why. Reasons,
 * order and messages are Kubernetes' own. Pure; any thread.
 *
 *   measured --> a threshold is met --> its grace is over --> pods go, one at a time
 *                       `--> a pressure, reported until it has been gone for a while
 *
 * Once pods go, the threshold counts as met until there is as much more as is to be reclaimed. */
#ifndef KUBE_KUBELET_EVICTION_H
#define KUBE_KUBELET_EVICTION_H

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kube/node/kubelet/admit.h"
#include "kube/node/kubelet/thresholds.h"
#include "kube/node/kubelet/usage.h"

enum { KUBELET_PRESSURES = 3 };

struct kubelet_observation {
    int64_t available;
    int64_t capacity; /* 0: nothing is known */
};

/* All zero at first. */
struct kubelet_eviction {
    int64_t met_ms[2 * KUBELET_SIGNAL_COUNT]; /* since when, for each threshold; 0: it is not */
    bool acted[2 * KUBELET_SIGNAL_COUNT];     /* pods have to go for it */
    int64_t pressure_ms[KUBELET_PRESSURES];   /* when one was last seen; 0: never */
};

/* Takes in what was measured at `now_ms`. Returns the threshold that something has to be done
 * about; NULL: none. `observed` has an item for each signal. */
const struct kubelet_threshold *kubelet_eviction_look(struct kubelet_eviction *e,
                                                      const struct kubelet_thresholds *thresholds,
                                                      const struct kubelet_observation *observed,
                                                      int64_t now_ms);

/* Bits of enum kubelet_pressure that were seen less than `period_ms` ago. */
unsigned
kubelet_eviction_pressures(const struct kubelet_eviction *e, int64_t period_ms, int64_t now_ms);

/* "memory", "ephemeral-storage", "inodes" or "pids" */
const char *kubelet_signal_resource(enum kubelet_signal signal);

/* --- who goes --------------------------------------------------------------------------------- */

struct kubelet_candidate {
    yyjson_mut_val *pod;
    const struct kubelet_pod_usage *usage; /* NULL: not known */
    uint64_t processes;
    size_t at; /* the caller's */
};

/* In the order in which they go: those that use more than they have requested, then by priority,
 * then by how much more. `own_image_disk`: images and what containers write have a disk of their
 * own. KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_eviction_rank(struct kubelet_candidate *candidates,
                                       size_t n,
                                       enum kubelet_signal signal,
                                       bool own_image_disk);

/* Appends why the pod goes for this threshold. */
void kubelet_eviction_message(const struct kubelet_candidate *candidate,
                              const struct kubelet_threshold *threshold,
                              const struct kubelet_observation *observed,
                              struct buf *to);

/* --- limits of single pods -------------------------------------------------------------------- */

/* Has it limits for what it keeps on the node's disk? */
bool kubelet_limits_disk(yyjson_mut_val *pod);

/* The eviction signals for them, as kubelet_evictions has them. */
#define KUBELET_EMPTYDIR_LIMIT  "emptydirfs.limit"
#define KUBELET_POD_LIMIT       "ephemeralpodfs.limit"
#define KUBELET_CONTAINER_LIMIT "ephemeralcontainerfs.limit"

/* If it is over one of them, returns the signal and appends a message; else NULL. Only bytes on
 * disk count. */
const char *kubelet_exceeds_disk(const struct kubelet_candidate *candidate,
                                 bool own_image_disk,
                                 struct buf *to);

#endif
