/* In-place resize. The spec of pod_object always has the allocated resources, so the rest of the
 * kubelet never sees a resize that was not admitted. Loop thread.
 *
 *   wanted --admitted--> allocated --> the pod's cgroup grows --> containers are updated
 *     `--> Deferred, Infeasible        or restarted --> the pod's cgroup shrinks
 *
 * ROOT/pods/UID/sizes.json has the state of a pod that was resized. That of any other pod is in its
 * status. */
#ifndef KUBELET_RESIZE_H
#define KUBELET_RESIZE_H

#include "kube/node/kubelet/driver/kubelet.h"

/* Call when the pod has a new object. `old` is the one before, or NULL. */
void resize_see(struct pod *p, yyjson_mut_val *old);
/* Call before each step of an admitted pod's worker. */
void resize_step(struct pod *p);
void resize_free(struct pod *p);

#endif
