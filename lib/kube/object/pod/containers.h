/* Iterates over all containers of a pod: init containers, then ordinary and ephemeral ones. */
#ifndef KUBE_POD_CONTAINERS_H
#define KUBE_POD_CONTAINERS_H

#include "kube/object/json/fields.h"

struct pod_containers {
    struct corev1_pod_spec spec;
    size_t n_lists;   /* that have been begun */
    const char *list; /* the name of the current one */
    yyjson_mut_arr_iter items;
};

/* NULL at the end. */
static inline yyjson_mut_val *pod_containers_next(struct pod_containers *at)
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};

    while (!yyjson_mut_arr_iter_has_next(&at->items) && at->n_lists < ARRAY_LEN(lists)) {
        at->list = lists[at->n_lists++];
        at->items = yyjson_mut_arr_iter_with(kube_json_get(at->spec.json, at->list));
    }
    return yyjson_mut_arr_iter_next(&at->items);
}

/* Declares a struct corev1_container; an ephemeral container has all of its fields. */
#define POD_EACH_CONTAINER(name, pod_spec)                                                         \
    for (struct pod_containers name##_at = {.spec = (pod_spec)}, *name##_on = &name##_at;          \
         name##_on != NULL; name##_on = NULL)                                                      \
        for (struct corev1_container(name); ((name).json = pod_containers_next(name##_on)) != NULL;)

/* Within that loop, the name of the container's list and its position there. */
#define POD_CONTAINER_LIST(name)  (name##_at.list)
#define POD_CONTAINER_INDEX(name) (name##_at.items.idx - 1)

#endif
