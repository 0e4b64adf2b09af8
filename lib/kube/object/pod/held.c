#include "kube/object/pod/held.h"

#include "kube/object/json/edit.h"
#include "kube/object/json/list_index.h"
#include "kube/object/json/lists.h"
#include "kube/object/text/quantity.h"

struct holding {
    struct kube_edit edit; /* without a document, differences are only detected */
    bool is_infeasible;
    bool differs;
};

static bool is_infeasible(yyjson_mut_val *status)
{
    yyjson_mut_val *condition = kube_json_list_find(kube_json_get(status, "conditions"), "type",
                                                    view_str("PodResizePending"));

    return kube_json_is(condition, "reason", "Infeasible");
}

static yyjson_mut_val *greater(yyjson_mut_val *a, yyjson_mut_val *b)
{
    struct kube_quantity x;
    struct kube_quantity y;

    if (b == NULL || view_equal(kube_json_str(a), kube_json_str(b)) ||
        kube_quantity_parse(kube_json_str(b), &y, NULL) != 0) {
        return a;
    }
    return a != NULL && kube_quantity_parse(kube_json_str(a), &x, NULL) == 0 && x.nano >= y.nano
               ? a
               : b;
}

/* `owner` is a container or the pod's spec. A resize cannot remove an amount, so those that it
 * lacks need no look. */
static void hold(struct holding *h, yyjson_mut_val *owner, yyjson_mut_val *status)
{
    static const char *const lists[] = {"requests", "limits"};
    static const char *const names[] = {"cpu", "memory"};
    yyjson_mut_val *actual = kube_json_get(status, "resources");

    for (size_t i = 0; actual != NULL && i < ARRAY_LEN(lists); i++) {
        yyjson_mut_val *list = kube_json_get(kube_json_get(owner, "resources"), lists[i]);
        yyjson_mut_val *allocated = i == 0 ? kube_json_get(status, "allocatedResources") : NULL;

        for (size_t j = 0; j < ARRAY_LEN(names); j++) {
            yyjson_mut_val *wanted = kube_json_get(list, names[j]);
            yyjson_mut_val *held = greater(kube_json_get(kube_json_get(actual, lists[i]), names[j]),
                                           kube_json_get(allocated, names[j]));

            held = h->is_infeasible ? held : greater(wanted, held);
            if (wanted == NULL || held == wanted) {
                continue;
            }
            h->differs = true;
            if (h->edit.doc != NULL) {
                edit_copy(&h->edit, list, names[j], held);
            }
        }
    }
}

static void hold_containers(struct holding *h, yyjson_mut_val *containers, yyjson_mut_val *statuses)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(containers);
    struct kube_list_index by_name;
    yyjson_mut_val *container;

    kube_list_index_init(&by_name, statuses, "name");
    while (statuses != NULL && (container = yyjson_mut_arr_iter_next(&it)) != NULL) {
        hold(h, container, kube_list_index_find(&by_name, container));
    }
    kube_list_index_fini(&by_name);
}

static void hold_pod(struct holding *h, yyjson_mut_val *spec, yyjson_mut_val *status)
{
    hold(h, spec, status);
    hold_containers(h, kube_json_get(spec, "containers"),
                    kube_json_get(status, "containerStatuses"));
    hold_containers(h, kube_json_get(spec, "initContainers"),
                    kube_json_get(status, "initContainerStatuses"));
}

yyjson_mut_val *kube_pod_as_held(struct arena *arena, yyjson_mut_val *pod)
{
    yyjson_mut_val *status = kube_json_get(pod, "status");
    struct holding h = {.is_infeasible = is_infeasible(status)};
    yyjson_alc alc = kube_json_arena(arena);

    hold_pod(&h, kube_json_get(pod, "spec"), status);
    if (!h.differs) {
        return pod;
    }
    h.edit.doc = kube_json_new(&alc);
    pod = h.edit.doc != NULL ? kube_json_copy(h.edit.doc, pod) : NULL;
    hold_pod(&h, kube_json_get(pod, "spec"), status);
    return h.edit.failed ? NULL : pod;
}
