/* The CPU and memory that a pod holds while it is resized: the greatest of what its spec asks for,
 * what its node has allocated and what is in force. An infeasible spec does not count. */
#ifndef KUBE_POD_HELD_H
#define KUBE_POD_HELD_H

#include "kube/object/json/json.h"

/* A pod whose spec has these amounts: `pod` itself if it has them, else a copy in `arena`. NULL:
 * out of memory. From `minor` 37 on, the containers' totals are compared, not each container. */
yyjson_mut_val *kube_pod_as_held(struct arena *arena, yyjson_mut_val *pod, unsigned minor);

#endif
