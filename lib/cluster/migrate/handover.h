/* Stops and starts the old installation on this machine. Each step can be repeated. */
#ifndef CLUSTER_MIGRATE_HANDOVER_H
#define CLUSTER_MIGRATE_HANDOVER_H

#include "cluster/installed/state/state.h"

/* Whether handover_stop has begun. */
bool handover_has_begun(yyjson_mut_val *origin);
/* Stops its kubelet and control plane, also for later boots. Pods keep running. */
bool handover_stop(yyjson_mut_val *origin);
/* Stops its pods in order (pod_stop.h). */
bool handover_stop_pods(yyjson_mut_val *origin);
/* Ends what is left of the pods of k3s, and removes their network. Must precede the start of our
 * kubelet. */
bool handover_clear(yyjson_mut_val *origin, const struct host *h);
bool handover_resume(yyjson_mut_val *origin);

#endif
