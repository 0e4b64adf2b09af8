/* Which services a pod stands behind. The selectors of all services are kept in the memory of the
 * controller that asks, so that a change of a pod costs a comparison of labels for each service of
 * its namespace, and a change that no service can see costs nothing more. */
#ifndef KUBE_CONTROLLERS_SERVICE_PODS_H
#define KUBE_CONTROLLERS_SERVICE_PODS_H

#include "base/map.h"
#include "kube/control/runner/control.h"

/* For struct controller: a state that is, or begins with, this. */
struct service_selectors {
    struct map by_key;   /* struct service_selector */
    struct map by_label; /* chains of them, each selector under one of its labels */
    bool is_incomplete;  /* for lack of memory */
};

void service_selectors_fini(void *state);

/* For the watch of services: the service itself. */
control_map_fn service_map_service;

/* For the watch of pods: the services that have to look again. */
control_map_fn service_map_pod;
/* The same, if pods that are being deleted are behind none but those that want to see all. */
control_map_fn service_map_staying_pod;

/* The pods that a selector (a map of texts) selects, in the order of their names. */
size_t service_find_pods(struct control_sync *s,
                         struct kvs_view namespace,
                         yyjson_mut_val *selector,
                         struct kube_item ***ret_items);

#endif
