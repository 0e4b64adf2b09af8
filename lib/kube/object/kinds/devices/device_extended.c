/* A pod's status.extendedResourceClaimStatus: which requests of a claim its containers get. */
#include "kube/object/kinds/devices/device.h"

/* Adds "container" and "container resource" for each request. */
static void index_container(const struct check *c, void *names)
{
    struct kvs_view name = check_text_of(kube_json_get(c->object, "name"));

    device_index_name(c, names, name);
    JSON_EACH_KEY(key, kube_json_get(kube_json_get(c->object, "resources"), "requests")) {
        device_index_name(c, names,
                          arena_printf(&c->errors->arena, "%.*s %.*s", PRINT_VIEW(name),
                                       PRINT_VIEW(kube_json_str(key))));
    }
}

static void check_mapping(const struct check *c, void *names)
{
    static const char *const fields[] = {"containerName", "resourceName", "requestName"};
    struct kvs_view container = check_text_of(kube_json_get(c->object, fields[0]));
    struct kvs_view resource = check_text_of(kube_json_get(c->object, fields[1]));
    struct kvs_view pair =
        arena_printf(&c->errors->arena, "%.*s %.*s", PRINT_VIEW(container), PRINT_VIEW(resource));
    bool is_repeated =
        check_seen_text(c, arena_printf(&c->errors->arena, "%.*s %.*s", PRINT_VIEW(pair),
                                        PRINT_VIEW(kube_json_get_str(c->object, fields[2]))));
    struct check above = *c;

    if (kube_keymap_get(names, container) == NULL) {
        check_say(
            c, fields[0], kube_bad_string(container),
            "must match the name of an entry in spec.initContainers.name or spec.containers.name");
    } else if (kube_keymap_get(names, pair) == NULL) {
        check_say(c, fields[1], kube_bad_string(resource),
                  "must match the extended resource name of an entry in "
                  "spec.initContainers.resources.requests or spec.containers.resources.requests");
    }
    above.path = c->path->parent->parent; /* Kubernetes reports this name beside the list. */
    check_always(&above, fields[2], kube_name_dns1123_label);
    for (size_t i = 0; is_repeated && i < ARRAY_LEN(fields); i++) {
        struct kube_path path = kube_path_child(c->path, fields[i]);

        kube_errors_duplicate(c->errors, &path,
                              kube_bad_string(check_text_of(kube_json_get(c->object, fields[i]))));
    }
}

void device_check_extended_status(const struct check *status, yyjson_mut_val *object)
{
    const struct check spec = {.errors = status->errors, .object = kube_json_get(object, "spec")};
    struct kube_keymap names;
    struct kube_path path;
    struct check c;

    check_enter(status, "extendedResourceClaimStatus", &path, &c);
    if (c.object == NULL) {
        return;
    }
    if (kube_json_is_empty(kube_json_get(c.object, "requestMappings"))) {
        check_need(&c, "requestMappings", "at least one request mapping is required");
    }
    kube_keymap_init(&names);
    check_each(&spec, "initContainers", index_container, &names);
    check_each(&spec, "containers", index_container, &names);
    check_each(&c, "requestMappings", check_mapping, &names);
    kube_keymap_fini(&names);
    check_filled(&c, "resourceClaimName", "", kube_name_dns1123_subdomain);
}
