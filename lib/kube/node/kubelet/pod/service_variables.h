/* Service environment variables, in the format of Docker links. */
#ifndef KUBE_KUBELET_SERVICE_VARIABLES_H
#define KUBE_KUBELET_SERVICE_VARIABLES_H

#include "kube/object/json/json.h"
#include "kube/node/kubelet/pod/variables.h"

/* Adds the variables for a pod in namespace `space`: those of default/kubernetes and, with `links`,
 * of all services in that namespace. `services` may include other namespaces. */
void kubelet_service_variables(struct kubelet_variables *v,
                               yyjson_mut_val *const *services,
                               size_t n,
                               struct kvs_view space,
                               bool links);

#endif
