/* Pod-level resources, and the subresource resize. */
#ifndef KUBE_KINDS_POD_RESOURCES_H
#define KUBE_KINDS_POD_RESOURCES_H

#include "kube/object/kinds/pods/pod_int.h"

/* Call after the containers' requests have their defaults. */
void pod_level_default(struct kube_edit *e, yyjson_mut_val *spec);
/* With PodLevelResourcesFixDefaulting, this sets the defaults instead, after admission. `old` is
 * NULL for a new pod. */
void pod_level_prepare(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old);
void pod_level_check(const struct pod_rules *rules);

/* --- pod_resize.c; `spec` and `old` are specs --- */

/* Drops the changes to containers other than resources and resizePolicy. */
void pod_resize_prepare(struct kube_edit *e, yyjson_mut_val *spec, yyjson_mut_val *old);
void pod_resize_check(const struct check *spec, yyjson_mut_val *old_pod);

#endif
