/* Makes pods take turns to start containers, and to start and stop sandboxes, for two reasons.
 *
 * A shim creates one container at a time and answers nothing meanwhile, so pods that may share one
 * (shims.h) wait for each other.
 *
 * Each start also runs runc, which takes several megabytes for a moment. So all pods take turns to
 * start while the machine has little memory available. */
#ifndef KUBELET_TURNS_H
#define KUBELET_TURNS_H

#include "kube/node/kubelet/driver/kubelet.h"

/* Caller's storage; all zero at first. */
struct pod_turn {
    struct pod *pod; /* NULL: no turn was taken */
    struct list node;
    struct loop_timer patience;
    enum kubelet_do what;
    bool may_share;
    bool abandoned; /* the pod has ended while it waited, so `go` must start nothing */
    void (*go)(struct pod_turn *t);
};

/* `what` runs or stops a sandbox, or starts a container. `go` is called once, possibly before this
 * returns, and must not end the turn itself. Hold the pod until pod_turn_end. */
void pod_turn_take(struct pod *p,
                   struct pod_turn *t,
                   enum kubelet_do what,
                   void (*go)(struct pod_turn *t));
/* Call pod_turns_advance once the worker has the answer too. */
void pod_turn_end(struct pod_turn *t, const struct kubelet_answer *answer);
void pod_turns_advance(struct kubelet *k);
/* For a pod that is ending: a sandbox that waits is abandoned. Its containers keep their turns. */
void pod_turns_abandon(struct pod *p);

#endif
