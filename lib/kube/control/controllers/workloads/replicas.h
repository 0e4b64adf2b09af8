/* As many pods as are wanted: what replica sets and replication controllers have in common, which
 * is all but their kind. */
#ifndef KUBE_CONTROLLERS_REPLICAS_H
#define KUBE_CONTROLLERS_REPLICAS_H

#include "kube/control/controllers/claim.h"

/* For a controller whose state is a struct pod_memory. */
void replicas_sync(struct control_sync *s, struct kvs_view key, const struct owner_kind *kind);

#endif
