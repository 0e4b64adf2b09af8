/* A pod's sizes: its requests and limits, apart from the object. While a pod is resized it has
 * three: wanted, allocated, and in force. Pure; any thread.
 *
 * They are a JSON list with an item for each container, in the worker's order, and a last one for
 * the pod. An item has "resources" (the container's) and "pod" (spec.resources, whose limits a
 * container inherits); either may be absent. */
#ifndef KUBE_KUBELET_SIZES_H
#define KUBE_KUBELET_SIZES_H

#include "kube/object/json/edit.h"

/* The sizes in the spec. NULL after a failure. */
yyjson_mut_val *kubelet_sizes_of(struct kube_edit *e, yyjson_mut_val *pod);
/* The sizes that the status reports; those of the spec where it reports none. */
yyjson_mut_val *kubelet_sizes_reported(struct kube_edit *e, yyjson_mut_val *pod);
/* Puts them into the spec. */
void kubelet_sizes_apply(struct kube_edit *e, yyjson_mut_val *pod, yyjson_mut_val *sizes);
bool kubelet_sizes_differ(yyjson_mut_val *a, yyjson_mut_val *b);

/* Of items: the limit in thousandths, own or inherited; 0 if there is none. */
int64_t kubelet_size_limit(yyjson_mut_val *size, const char *resource);
/* Of items: whether the container's request or limit changes. */
bool kubelet_size_changes(yyjson_mut_val *a, yyjson_mut_val *b, const char *resource);

/* Whether the container's resizePolicy asks for a restart. */
bool kubelet_resize_restarts(yyjson_mut_val *container, const char *resource);

#endif
