/* Rules for custom objects that do not come from their schema. Any thread that owns the tree. */
#ifndef KUBE_KINDS_CUSTOM_OBJECT_H
#define KUBE_KINDS_CUSTOM_OBJECT_H

#include "kube/object/kinds/strategy.h"

/* Adds an error for each field of the scale subresource that a Scale cannot hold. Values that are
 * unchanged from `old` (may be NULL) are allowed. */
void custom_object_check_scale(const struct kube_change *change,
                               yyjson_mut_val *object,
                               yyjson_mut_val *old,
                               struct kube_errors *errors);

/* Adds an error for each replica count that the request writes as a whole number in floating-point
 * notation. `object` must not be decoded yet: decoding converts them to integers. */
void custom_object_check_notation(const struct kube_change *change,
                                  yyjson_mut_val *object,
                                  struct kube_errors *errors);

/* Appends a warning for each new finalizer without a "/". */
void custom_object_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out);

#endif
