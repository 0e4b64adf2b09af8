/* The variables that tell a container of services, as they have been since Docker's links. */
#ifndef KUBE_KUBELET_SERVICE_VARIABLES_H
#define KUBE_KUBELET_SERVICE_VARIABLES_H

#include "kube/object/json/json.h"
#include "kube/node/kubelet/variables.h"

/* Adds those of the services that a pod in `space` is told of: default/kubernetes, and with `links`
 * all of its own namespace. `services` may hold those of other namespaces, too. */
void kubelet_service_variables(struct kubelet_variables *v,
                               yyjson_mut_val *const *services,
                               size_t n,
                               struct kvs_view space,
                               bool links);

#endif
