/* Stops and starts the old installation on this machine. Each step can be repeated. */
#ifndef CLUSTER_MIGRATE_HANDOVER_H
#define CLUSTER_MIGRATE_HANDOVER_H

#include "cluster/installed/state/state.h"
#include "cluster/migrate/origin.h"

/* Whether handover_stop has begun. */
bool handover_has_begun(struct origin *origin);
/* Stops its kubelet and control plane, also for later boots. Pods keep running. */
bool handover_stop(struct origin *origin);
/* Stops its pods in order (pod_stop.h). */
bool handover_stop_pods(struct origin *origin);
/* Ends what is left of the pods of k3s, and removes their network. Must precede the start of our
 * kubelet. */
bool handover_clear(struct origin *origin, const struct host *h);
bool handover_resume(struct origin *origin);

#endif
