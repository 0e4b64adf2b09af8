/* For controllers that judge the outcome of a write themselves. Loop thread. */
#ifndef KUBE_CONTROL_ATTEMPT_H
#define KUBE_CONTROL_ATTEMPT_H

#include "kube/control/runner/control.h"

/* Like control_answer, but sends a merge patch. The key does not wait for the caches to show it. */
const struct control_answer *
control_attempt_patch(struct control_sync *s, struct kvs_view path, yyjson_mut_val *patch);

#endif
