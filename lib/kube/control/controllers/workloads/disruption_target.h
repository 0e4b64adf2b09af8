/* Part of the disruption controller: a pod's condition DisruptionTarget expires. */
#ifndef KUBE_CONTROLLERS_DISRUPTION_TARGET_H
#define KUBE_CONTROLLERS_DISRUPTION_TARGET_H

#include "kube/control/runner/control.h"

/* Queues the key "~namespace/name" if the pod may have the condition. */
void disruption_target_map(struct control_map *m, const struct kube_item *pod);

/* Handles such a key. False, and nothing is done, for any other. */
bool disruption_target_sync(struct control_sync *s, struct kvs_view key);

#endif
