/* Pods as controllers count them: phase, readiness, age. Most of it stands in the cache's items.
 * What does not is read when it is needed, once for each state of a pod: a controller of 5,000 pods
 * looks at all of them whenever one has changed. */
#ifndef KUBE_CONTROLLERS_PODS_H
#define KUBE_CONTROLLERS_PODS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kube/control/runner/control.h"

/* Subjects (control_subject) of creations and deletions that follow from a count of pods. */
#define PODS_MISSING VIEW_LITERAL("missing pods")
#define PODS_SURPLUS VIEW_LITERAL("surplus pods")

/* Times are in seconds since 1970, 0 if unknown. */
struct pod_facts {
    int64_t created_s;
    int64_t ready_s;        /* since when it has been ready, or not */
    int64_t finished_s;     /* the last container */
    int32_t restarts;       /* of the container with the most */
    int32_t restarts_all;   /* of all, init containers included */
    int32_t deletion_cost;  /* annotation controller.kubernetes.io/pod-deletion-cost */
    int32_t index;          /* annotation batch.kubernetes.io/job-completion-index; -1: none */
    int32_t index_failures; /* annotation batch.kubernetes.io/job-index-failure-count */
    uint64_t target;        /* pod_place of the node that its affinity names; 0: none */
    uint8_t n_finalizers;
    bool is_job_tracked; /* one of them is batch.kubernetes.io/job-tracking */
};

enum pod_phase {
    POD_PENDING,
    POD_UNKNOWN,
    POD_RUNNING,
    POD_SUCCEEDED,
    POD_FAILED,
    POD_PHASE_COUNT,
};

struct pod {
    struct kube_item *item; /* borrowed for the sync */
    struct kvs_view node;   /* empty: not assigned */
    enum pod_phase phase;
    struct pod_facts facts; /* after pods_learn */
};

/* Facts by state of an object, with room for those of the largest owner. Where too many meet, the
 * one that was not asked for the longest is forgotten: it is outdated, or is read again. So nothing
 * has to be thrown away when pods change or go. */
struct pod_memory {
    struct pod_memory_slot *slots;
    size_t size;   /* a power of two, or 0 */
    uint64_t asks; /* how often it was asked */
};

/* True if a change of a pod is none to those that count pods: it is as ready, active, labelled and
 * owned as before. Kubelets say a lot more. */
bool pod_counts_as_before(const struct kube_item *old, const struct kube_item *now);

/* For struct controller: a state that is, or begins with, a struct pod_memory. */
void pod_memory_fini(void *state);

/* Makes pods of `n` items, in their order, in the arena of the sync. NULL after a failure. */
struct pod *pods_make(struct control_sync *s, struct kube_item *const *items, size_t n);

/* Fills in the facts. `memory` may be NULL. False after a failure. */
bool pods_learn(struct control_sync *s, struct pod_memory *memory, struct pod *pods, size_t n);

/* Both lists as a new one; NULL after a failure. */
struct pod *pods_append(
    struct control_sync *s, const struct pod *a, size_t n_a, const struct pod *b, size_t n_b);

/* A number for a node's name, never 0. */
uint64_t pod_place(struct kvs_view node);

static inline bool pod_is_finished(const struct pod *pod)
{
    return pod->phase == POD_SUCCEEDED || pod->phase == POD_FAILED;
}

/* Neither finished nor being deleted: what replicas are counted of. */
static inline bool pod_is_active(const struct pod *pod)
{
    return !pod_is_finished(pod) && !pod->item->is_deleting;
}

/* Ready for at least `min_ready_s` seconds; more than 0 needs the facts. Where that is only a
 * matter of time, the key is looked at again then. */
bool pod_is_available(struct control_sync *s, const struct pod *pod, int64_t min_ready_s);

/* Brings the pods to the front that are to go first when there are too many of them: those that do
 * least, then those that share a node with most of `related` (may be `pods`), then the youngest.
 * Needs the facts of `pods`. */
void pods_sort_for_deletion(struct control_sync *s,
                            struct pod *pods,
                            size_t n,
                            const struct pod *related,
                            size_t n_related);

#endif
