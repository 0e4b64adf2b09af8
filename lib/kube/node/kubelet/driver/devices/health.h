/* The health of a pod's devices in its status: allocatedResourcesStatus. Loop thread. */
#ifndef KUBELET_DEVICES_HEALTH_H
#define KUBELET_DEVICES_HEALTH_H

#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/object/json/edit.h"

/* Call before each step of the pod's worker. */
void health_show(struct pod *p);
/* Has all pods stepped soon. */
void health_changed(struct kubelet *k);

/* One container's list. */
struct health_list {
    struct kube_edit edit;
    yyjson_mut_val *items;
};

/* The devices of one resource must be added in a row. `message` may be "". */
void health_add(struct health_list *list,
                const char *resource,
                const char *id,
                const char *health,
                const char *message);

#endif
