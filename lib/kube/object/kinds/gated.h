/* Drops the fields of features that are off (kube/object/schema/gates.h) from an object that is
 * written. Any thread that owns the objects. */
#ifndef KUBE_KINDS_GATED_H
#define KUBE_KINDS_GATED_H

#include "kube/object/kinds/strategy.h"

/* The resource of the controller of `object`, if that is a built-in workload and `object` would
 * lose fields without it. Otherwise NULL. */
const struct kube_resource *kube_gated_owner(const struct kube_change *change,
                                             yyjson_mut_val *object);

/* A feature keeps its fields if `change->old` uses it or, for a new object, its controller `owner`
 * (may be NULL) does. Appends to `change->warnings` for each dropped field that would have confined
 * a pod. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_drop_gated(const struct kube_change *change, yyjson_mut_val *object, yyjson_mut_val *owner);

#endif
