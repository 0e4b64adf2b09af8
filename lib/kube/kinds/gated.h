/* Drops the fields of features that are off (kube/schema/gates.h) from an object that is written.
 * Any thread that owns the objects. */
#ifndef KUBE_KINDS_GATED_H
#define KUBE_KINDS_GATED_H

#include "kube/kinds/strategy.h"

/* A feature keeps its fields if `change->old` uses it, or if a built-in controller creates `object`
 * from a template. Appends to `change->warnings` for each dropped field that would have
 * confined a pod.  KVS_E_NOMEM. */
KVS_MUST_USE int kube_drop_gated(const struct kube_change *change, yyjson_mut_val *object);

#endif
