/* Conditions of a status: a list with one entry for each type. */
#ifndef KUBE_CONTROLLERS_CONDITION_H
#define KUBE_CONTROLLERS_CONDITION_H

#include <stdbool.h>

#include "kube/control/runner/control.h"

/* NULL if there is none of this type. */
yyjson_mut_val *condition_find(yyjson_mut_val *status, const char *type);
/* True if there is one of this type whose status is `value`. */
bool condition_is(yyjson_mut_val *status, const char *type, const char *value);

struct condition {
    const char *type;
    const char *status; /* "True", "False", "Unknown" */
    const char *reason; /* NULL: none, nor a message */
    struct kvs_view message;
    const char *second_time; /* "lastUpdateTime", "lastProbeTime"; NULL: the kind has none */
};

/* Puts a condition at the end of the list; one of the same type goes. The time of its last
 * transition stays if the status does. */
void condition_put(struct control_sync *s, yyjson_mut_val *status, const struct condition *c);
/* The same, unless there is one with this status and reason. */
void condition_set(struct control_sync *s, yyjson_mut_val *status, const struct condition *c);
void condition_remove(yyjson_mut_val *status, const char *type);

#endif
