/* Lets pods of one namespace share a shim of containerd: --pods-per-shim, and decision 027.
 *
 * A shim creates one container at a time and answers nothing meanwhile, so these pods take turns to
 * start containers, and to start and stop sandboxes. Nothing is stored: a restarted kubelet fills
 * new shims.
 *
 * Each start also runs runc, which takes several megabytes for a moment. So all pods take turns to
 * start while the machine has little memory available. */
#ifndef KUBELET_SHIMS_H
#define KUBELET_SHIMS_H

#include "kube/node/kubelet/driver/kubelet.h"

/* Caller's storage; all zero at first. */
struct shim_turn {
    struct pod *pod; /* NULL: no turn was taken */
    struct list node;
    struct loop_timer patience;
    enum kubelet_do what;
    bool may_share;
    void (*go)(struct shim_turn *t);
};

/* `what` runs or stops a sandbox, or starts a container. `go` is called once, possibly before this
 * returns, and must not end the turn itself. Hold the pod until shims_end_turn. */
void shims_take_turn(struct pod *p,
                     struct shim_turn *t,
                     enum kubelet_do what,
                     void (*go)(struct shim_turn *t));
/* Call shims_advance once the worker has the answer too. */
void shims_end_turn(struct shim_turn *t, const struct kubelet_answer *answer);
void shims_advance(struct kubelet *k);

/* The pod's sandbox is about to end, or has ended. */
void shims_leave(struct pod *p);

/* The ID on the command line of the pod's shim, as far as this kubelet has started it. */
const char *shims_id(const struct pod *p);

/* Names the pod's shim, in place of any that the pod itself names. */
void shims_annotate(const struct pod *p, struct arena *arena, Cri__PodSandboxConfig *config);

#endif
