/* Conditions in an object's status: what holds, since when, and why. Any thread that owns the tree.
 */
#ifndef KUBE_CONDITION_H
#define KUBE_CONDITION_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "kube/object/json/json.h"

struct kube_condition {
    const char *type;        /* "PodScheduled" */
    const char *status;      /* "True", "False", "Unknown" */
    const char *reason;      /* NULL or "": none */
    struct kvs_view message; /* empty: none */
    int64_t generation;      /* observedGeneration; 0: none */
};

/* The condition of a type in `object`'s status; NULL if there is none. Borrowed. */
yyjson_mut_val *kube_condition_find(yyjson_mut_val *object, const char *type);

/* True if the object has the condition with status "True". */
bool kube_condition_is_true(yyjson_mut_val *object, const char *type);

/* Sets a condition of `object`, which belongs to `doc`: replaces the one of the same type or
 * appends it. lastTransitionTime becomes `now` (RFC 3339) only if the status changes, as clients
 * compute durations from it. Copies. KVS_E_NOMEM. */
KVS_MUST_USE int kube_condition_set(yyjson_mut_doc *doc,
                                    yyjson_mut_val *object,
                                    const struct kube_condition *condition,
                                    struct kvs_view now);

#endif
