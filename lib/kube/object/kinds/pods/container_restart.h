/* Validation of a container's own restartPolicy and restartPolicyRules. */
#ifndef KUBE_KINDS_CONTAINER_RESTART_H
#define KUBE_KINDS_CONTAINER_RESTART_H

#include "kube/object/kinds/check.h"

void container_check_restart(const struct check *container, bool is_init);

/* True if `container` runs again after this exit code. It may be NULL. */
bool container_may_restart(yyjson_mut_val *pod_spec, yyjson_mut_val *container, int64_t exit_code);

/* True if some container has a rule that restarts all of them. */
bool pod_may_restart_all(const struct check *spec);

#endif
