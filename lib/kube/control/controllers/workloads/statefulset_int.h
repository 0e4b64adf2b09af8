/* A stateful set in one sync. Parts: statefulset.c decides and counts, statefulset_pod.c makes a
 * pod and its claims, statefulset_retention.c sets the owners of the claims. */
#ifndef KUBE_CONTROLLERS_STATEFULSET_INT_H
#define KUBE_CONTROLLERS_STATEFULSET_INT_H

#include "kube/control/runner/control.h"
#include "kube/control/controllers/workloads/history.h"
#include "kube/control/controllers/pods.h"

struct statefulset {
    struct control_sync *s;
    yyjson_mut_val *object;
    yyjson_mut_val *spec;
    struct history history;
    struct revision *stable; /* the revision before the present one; the same if all have that */
    struct pod *pods;        /* by ordinal */
    int64_t *ordinals;
    size_t n_pods;
    size_t n_claims;                   /* of each pod */
    struct control_effect **handovers; /* n_claims for each pod: updates of its claims, or NULL */
    int64_t first;                     /* ordinals from here ... */
    int64_t end;                       /* ... to before here have a pod */
    int64_t partition;                 /* ordinals below it keep the stable revision */
    int64_t min_ready_s;
    bool is_ordered;       /* one after the other */
    bool is_rolling;       /* or OnDelete */
    bool deletes_with_set; /* claims: whenDeleted is Delete */
    bool deletes_with_pod; /* claims: whenScaled is Delete */
};

/* The ordinal of a pod of this set; -1 if its name is not one that the set gives. */
int64_t statefulset_ordinal(yyjson_mut_val *object, struct kvs_view pod_name);

/* The name of the claim that a pod gets from one of volumeClaimTemplates; in the arena. */
struct kvs_view
statefulset_claim_name(struct statefulset *set, yyjson_mut_val *template, int64_t ordinal);

/* The ordinal of the pod that a claim is for; -1 if its name is not one that the set gives. */
int64_t statefulset_claim_ordinal(yyjson_mut_val *object, struct kvs_view claim_name);

/* Events for the outcome of an update of a pod or of its claims. */
void statefulset_report_update(struct statefulset *set,
                               struct control_effect *e,
                               const struct kube_item *pod);

/* Orders the updates that make the owners of the claims match the retention policy. A pod is
 * deleted only after those of its own claims.
 * False: a claim has to wait, so no pod may be deleted. */
bool statefulset_apply_retention(struct statefulset *set);

/* Warns if the retention policy cannot apply to the claim of a pod (NULL: it is not created yet)
 * because the claim has another controller. */
void statefulset_report_conflict(struct statefulset *set,
                                 const struct kube_item *claim,
                                 const struct kube_item *pod);

/* Orders the claims that a pod needs and that do not exist. `ret_effects` (may be NULL) has room
 * for n_claims. */
void statefulset_create_claims(struct statefulset *set,
                               int64_t ordinal,
                               struct control_effect **ret_effects);
/* False if it is left out because it was refused before. */
bool statefulset_create_pod(struct statefulset *set, int64_t ordinal);
/* Gives an adopted pod the labels that its name stands for. */
bool statefulset_mend_pod(struct statefulset *set, const struct pod *pod, int64_t ordinal);
struct control_effect *statefulset_delete_pod(struct statefulset *set, const struct pod *pod);

#endif
