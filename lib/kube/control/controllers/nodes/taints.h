/* Taints and tolerations, as objects have them. */
#ifndef KUBE_CONTROLLERS_TAINTS_H
#define KUBE_CONTROLLERS_TAINTS_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/control/runner/control.h"

/* By key and effect; NULL if there is none. */
yyjson_mut_val *taint_find(yyjson_mut_val *taints, const char *key, const char *effect);

/* A taint that has been there since now. */
yyjson_mut_val *taint_make(struct control_sync *s, const char *key, const char *effect);

/* For how long a pod may stay on a node with a taint: seconds; 0: not at all; -1: for ever. The
 * first toleration that fits counts. */
int64_t tolerations_seconds(yyjson_mut_val *tolerations, yyjson_mut_val *taint);

#endif
