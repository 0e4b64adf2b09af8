/* Lets pods of one namespace share a shim of containerd: --pods-per-shim, and decision 027.
 *
 * Nothing is stored: a restarted kubelet fills new shims. */
#ifndef KUBELET_SHIMS_H
#define KUBELET_SHIMS_H

#include "kube/node/kubelet/driver/kubelet.h"

bool shims_may_share(const struct pod *p);
/* Whether two pods that may share could have the same shim. */
bool shims_are_neighbours(const struct pod *a, const struct pod *b);

/* For a pod that may share: call the first before its sandbox is started, and the second with the
 * answer. If no shim has room, p->shim is NULL in between, and the sandbox gets a new one. */
void shims_join(struct pod *p);
void shims_see_sandbox(struct pod *p, const struct kubelet_answer *answer);

/* No further pod joins this pod's shim. */
void shims_distrust(struct pod *p);
/* The pod's sandbox is about to end, or has ended. */
void shims_leave(struct pod *p);

/* The ID on the command line of the pod's shim, as far as this kubelet has started it. */
const char *shims_id(const struct pod *p);

/* Names the pod's shim, in place of any that the pod itself names. */
void shims_annotate(const struct pod *p, struct arena *arena, Cri__PodSandboxConfig *config);

#endif
