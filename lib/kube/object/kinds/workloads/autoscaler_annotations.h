/* autoscaling/v1 shows the fields that only v2 has as JSON in annotations. Here they are read-only:
 * a write through v1 keeps those fields as they are stored. Any thread that owns the objects. */
#ifndef KUBE_KINDS_AUTOSCALER_ANNOTATIONS_H
#define KUBE_KINDS_AUTOSCALER_ANNOTATIONS_H

#include "kube/object/json/edit.h"

/* Sets the annotations from the fields of `object`, which still has the form of v2. */
void autoscaler_annotations_set(struct kube_edit *e, yyjson_mut_val *object);
void autoscaler_annotations_remove(yyjson_mut_val *object);

/* For an object of v1 with a CPU utilization in its status: adds the annotation that a read would
 * show for it, so that the writer manages both. An annotation that is there sets the field. */
void autoscaler_annotations_default(struct kube_edit *e, yyjson_mut_val *object);

/* Gives `object` the annotations of `old` (NULL: none). Appends a warning to `warnings` (may be
 * NULL) if the client tried to change the spec through them. */
void autoscaler_annotations_keep(struct kube_edit *e,
                                 yyjson_mut_val *object,
                                 yyjson_mut_val *old,
                                 struct buf *warnings);

#endif
