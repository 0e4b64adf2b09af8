/* Iterates over a pod's containers in start order: initContainers first. */
#ifndef KUBE_KUBELET_CONTAINERS_H
#define KUBE_KUBELET_CONTAINERS_H

#include "kube/object/json/json.h"

struct kubelet_containers {
    yyjson_mut_val *spec;
    yyjson_mut_arr_iter at;
    bool in_second; /* past initContainers */
};

static inline struct kubelet_containers kubelet_containers(yyjson_mut_val *pod)
{
    yyjson_mut_val *spec = kube_json_get(pod, "spec");

    return (struct kubelet_containers){
        .spec = spec,
        .at = yyjson_mut_arr_iter_with(kube_json_get(spec, "initContainers")),
    };
}

/* NULL at the end. */
static inline yyjson_mut_val *kubelet_containers_next(struct kubelet_containers *c)
{
    yyjson_mut_val *container = yyjson_mut_arr_iter_next(&c->at);

    if (container == NULL && !c->in_second) {
        c->in_second = true;
        c->at = yyjson_mut_arr_iter_with(kube_json_get(c->spec, "containers"));
        container = yyjson_mut_arr_iter_next(&c->at);
    }
    return container;
}

/* True if `container`, the last result, is an init container other than a sidecar. */
static inline bool kubelet_containers_at_init(const struct kubelet_containers *c,
                                              yyjson_mut_val *container)
{
    return !c->in_second && !kube_json_is(container, "restartPolicy", "Always");
}

#endif
