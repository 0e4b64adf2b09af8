/* Validation of writes to the status subresource of built-in kinds. Any thread that owns the
 * objects. */
#ifndef KUBE_KINDS_STATUS_H
#define KUBE_KINDS_STATUS_H

#include "kube/object/kinds/check.h"

/* Adds what is wrong with the status of `object`, which replaces `change->old`. */
strategy_check_fn status_validate;

/* `status` has the new and the old status; `object` is the whole new object. */
typedef void status_check_fn(const struct check *status, yyjson_mut_val *object);

status_check_fn pod_check_status, job_check_status, node_check_status, quota_check_status;

/* A metav1.Condition. */
check_item_fn check_standard_condition;

#endif
