#include "kube/node/kubelet/resources/sizes.h"

#include "kube/node/kubelet/containers.h"
#include "kube/object/json/list_index.h"
#include "kube/object/json/lists.h"
#include "kube/object/text/quantity.h"

static const struct {
    const char *list;
    const char *name;
} resizable[] = {
    {"requests", "cpu"}, {"requests", "memory"}, {"limits", "cpu"}, {"limits", "memory"}};

yyjson_mut_val *kubelet_sizes_of(struct kube_edit *e, yyjson_mut_val *pod)
{
    struct kubelet_containers all = kubelet_containers(pod);
    yyjson_mut_val *sizes = yyjson_mut_arr(e->doc);
    yyjson_mut_val *container;

    do {
        yyjson_mut_val *size = edit_new(e);

        container = kubelet_containers_next(&all);
        edit_copy(e, size, "resources", kube_json_get(container, "resources"));
        edit_copy(e, size, "pod", kube_json_get(all.spec, "resources"));
        edit_push(e, sizes, size);
    } while (container != NULL);
    return e->failed ? NULL : sizes;
}

static void take_reported(struct kube_edit *e, yyjson_mut_val *resources, yyjson_mut_val *status)
{
    yyjson_mut_val *reported = kube_json_get(status, "resources");

    for (size_t i = 0; reported != NULL && i < ARRAY_LEN(resizable); i++) {
        yyjson_mut_val *list = kube_json_get(resources, resizable[i].list);
        const char *name = resizable[i].name;

        if (kube_json_get(list, name) != NULL) {
            edit_copy(e, list, name,
                      kube_json_get(kube_json_get(reported, resizable[i].list), name));
        }
    }
}

yyjson_mut_val *kubelet_sizes_reported(struct kube_edit *e, yyjson_mut_val *pod)
{
    struct kubelet_containers all = kubelet_containers(pod);
    yyjson_mut_val *status = kube_json_get(pod, "status");
    yyjson_mut_val *sizes = kubelet_sizes_of(e, pod);
    struct kube_list_index statuses[2];

    kube_list_index_init(&statuses[0], kube_json_get(status, "initContainerStatuses"), "name");
    kube_list_index_init(&statuses[1], kube_json_get(status, "containerStatuses"), "name");
    JSON_EACH(size, sizes) {
        yyjson_mut_val *container = kubelet_containers_next(&all);

        take_reported(e, kube_json_get(size, "pod"), status);
        if (container != NULL) {
            take_reported(e, kube_json_get(size, "resources"),
                          kube_list_index_find(&statuses[all.in_second], container));
        }
    }
    kube_list_index_fini(&statuses[0]);
    kube_list_index_fini(&statuses[1]);
    return e->failed ? NULL : sizes;
}

void kubelet_sizes_apply(struct kube_edit *e, yyjson_mut_val *pod, yyjson_mut_val *sizes)
{
    struct kubelet_containers all = kubelet_containers(pod);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(sizes);
    yyjson_mut_val *container;

    while ((container = kubelet_containers_next(&all)) != NULL) {
        edit_copy(e, container, "resources",
                  kube_json_get(yyjson_mut_arr_iter_next(&it), "resources"));
    }
    edit_copy(e, all.spec, "resources", kube_json_get(yyjson_mut_arr_iter_next(&it), "pod"));
}

static int64_t milli_of(yyjson_mut_val *size, const char *owner, const char *list, const char *name)
{
    struct kvs_view text = kube_json_get_str(kube_json_get(kube_json_get(size, owner), list), name);
    struct kube_quantity q;

    return text.len > 0 && kube_quantity_parse(text, &q, NULL) == 0 ? kube_quantity_milli(&q) : 0;
}

static bool
differs(yyjson_mut_val *a, yyjson_mut_val *b, const char *owner, const char *list, const char *name)
{
    return milli_of(a, owner, list, name) != milli_of(b, owner, list, name);
}

bool kubelet_sizes_differ(yyjson_mut_val *a, yyjson_mut_val *b)
{
    yyjson_mut_arr_iter these = yyjson_mut_arr_iter_with(a);
    yyjson_mut_arr_iter those = yyjson_mut_arr_iter_with(b);

    while ((a = yyjson_mut_arr_iter_next(&these)) != NULL) {
        b = yyjson_mut_arr_iter_next(&those);
        for (size_t i = 0; i < ARRAY_LEN(resizable); i++) {
            if (differs(a, b, "resources", resizable[i].list, resizable[i].name) ||
                differs(a, b, "pod", resizable[i].list, resizable[i].name)) {
                return true;
            }
        }
    }
    return false;
}

int64_t kubelet_size_limit(yyjson_mut_val *size, const char *resource)
{
    int64_t own = milli_of(size, "resources", "limits", resource);

    return own > 0 ? own : milli_of(size, "pod", "limits", resource);
}

bool kubelet_size_changes(yyjson_mut_val *a, yyjson_mut_val *b, const char *resource)
{
    return kubelet_size_limit(a, resource) != kubelet_size_limit(b, resource) ||
           differs(a, b, "resources", "requests", resource);
}

bool kubelet_resize_restarts(yyjson_mut_val *container, const char *resource)
{
    yyjson_mut_val *policy = kube_json_list_find(kube_json_get(container, "resizePolicy"),
                                                 "resourceName", view_str(resource));

    return kube_json_is(policy, "restartPolicy", "RestartContainer");
}
