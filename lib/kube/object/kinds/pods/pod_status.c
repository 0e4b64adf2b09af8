/* Validation of a pod's status: addresses, conditions, and containers that must stay terminated. */
#include "kube/object/json/tree.h"
#include "kube/object/kinds/pods/container_restart.h"
#include "kube/object/kinds/devices/device.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/status.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/text/ip.h"
#include "kube/object/json/list_index.h"

/* --- addresses -------------------------------------------------------------------------------- */

static void check_ip(const struct check *item, void *ctx)
{
    struct kvs_view text = pod_text(item->object, "ip");
    struct kube_name_messages messages;

    (void)ctx;
    if (!kube_name_ip(text, &messages)) {
        kube_errors_names(item->errors, item->path, text, &messages);
    }
    if (!check_since(item, 33) && check_seen(item, "ip")) {
        kube_errors_duplicate(item->errors, item->path, kube_bad_string(text));
    }
}

static void check_ips(const struct check *status, const char *name)
{
    yyjson_mut_val *list = kube_json_get(status->object, name);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    struct kube_path path = kube_path_child(status->path, name);
    size_t n = yyjson_mut_arr_size(list);
    size_t n_four = 0;
    bool are_valid = true;
    yyjson_mut_val *item;

    check_each(status, name, check_ip, NULL);
    if (n < 2) {
        return;
    }
    while (are_valid && (item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        struct kube_ip ip;

        are_valid = kube_ip_parse(pod_text(item, "ip"), &ip);
        n_four += are_valid && ip.is_four;
    }
    if (!are_valid) {
        kube_errors_add(status->errors, KUBE_ERROR_INTERNAL, &path, kube_bad_omitted(),
                        "failed to check for dual stack: an address is invalid");
    }
    if (!are_valid || n > 2 || n_four != 1) {
        pod_say_json(status, name, list, "may specify no more than one IP for each IP family");
    }
}

static void check_host_ips(const struct check *status)
{
    yyjson_mut_val *first = yyjson_mut_arr_get_first(kube_json_get(status->object, "hostIPs"));

    if (first != NULL && !view_equal(pod_text(first, "ip"), pod_text(status->object, "hostIP"))) {
        check_say(status, "hostIPs[0].ip", kube_bad_string(pod_text(first, "ip")),
                  "must be equal to `hostIP`");
    }
    check_ips(status, "hostIPs");
}

/* --- containers ------------------------------------------------------------------------------- */

struct containers {
    struct kube_keymap specs; /* by name */
    struct kube_keymap live;  /* new statuses that are not terminated, by name */
    yyjson_mut_val *pod_spec; /* NULL for ephemeral containers, which never restart */
    bool is_ephemeral;
    bool is_windows;
};

static yyjson_mut_val *terminated_of(yyjson_mut_val *container)
{
    return kube_json_get(kube_json_get(container, "state"), "terminated");
}

static bool has_terminated(yyjson_mut_val *statuses)
{
    JSON_EACH(status, statuses) {
        if (terminated_of(status) != NULL) {
            return true;
        }
    }
    return false;
}

static void note_live(const struct check *container, void *ctx)
{
    struct containers *all = ctx;
    void *before = NULL;

    if (terminated_of(container->object) == NULL &&
        kube_keymap_put(&all->live, pod_text(container->object, "name"), container->object,
                        &before) != 0) {
        container->errors->failed = true;
    }
}

static void check_stays_terminated(const struct check *old, void *ctx)
{
    const struct containers *all = ctx;
    struct kvs_view name = pod_text(old->object, "name");
    yyjson_mut_val *end = terminated_of(old->object);

    if (end != NULL && kube_keymap_get(&all->live, name) != NULL &&
        !container_may_restart(all->pod_spec, kube_keymap_get(&all->specs, name),
                               kube_json_get_int(end, "exitCode", 0))) {
        check_forbid(old, "state", "may not be transitioned to non-terminated state");
    }
}

static void check_group(const struct check *group, void *ctx)
{
    int64_t number = yyjson_mut_get_sint(group->object);
    struct kube_name_messages messages;

    (void)ctx;
    if (!kube_name_user_id(number, &messages)) {
        pod_say_here(group, kube_bad_int(number), messages.text[0]);
    }
}

static void check_user(const struct check *container, const struct containers *all)
{
    const char *name = check_since(container, 33) ? "user.linux" : "linux";
    struct kube_path path = kube_path_child(container->path, name);
    struct check user = *container;

    user.path = &path;
    user.object = kube_json_get(kube_json_get(container->object, "user"), "linux");
    if (user.object != NULL && all->is_windows) {
        check_forbid(container, name, "cannot be set for a windows pod");
        return;
    }
    check_range(&user, "uid", 0, check_since(container, 37) ? UINT32_MAX : INT32_MAX);
    check_range(&user, "gid", 0, INT32_MAX);
    check_each(&user, "supplementalGroups", check_group, NULL);
}

static void check_health(const struct check *device, void *ctx)
{
    enum { MESSAGE_MAX = 1024 };
    static const char *const states[] = {"Healthy", "Unhealthy", "Unknown"};
    struct kube_path path = kube_path_child(device->path, "resourceID");

    (void)ctx;
    check_plain_choice(device, "health", states, ARRAY_LEN(states));
    if (yyjson_mut_equals_str(kube_json_get(device->object, "message"), "")) {
        check_need(device, "message", "must be non-empty if specified");
    } else if (pod_text(device->object, "message").len > MESSAGE_MAX) {
        struct kube_path at = kube_path_child(device->path, "message");

        kube_errors_too_long(device->errors, &at, MESSAGE_MAX);
    }
    if (check_seen(device, "resourceID")) {
        kube_errors_duplicate(device->errors, &path,
                              kube_bad_string(pod_text(device->object, "resourceID")));
    }
}

/* What a container's spec asks for. */
struct asked {
    struct kube_tree_index requests;
    struct kube_list_index claims;
};

/* `name` is "claim:NAME" or "claim:NAME/REQUEST". */
static bool is_claimed(const struct check *c, const struct asked *asked, struct kvs_view name)
{
    const char *start = (const char *)name.data + strlen("claim:");
    const char *end = (const char *)name.data + name.len;
    const char *slash = memchr(start, '/', (size_t)(end - start));
    struct kube_edit e = {.doc = c->change->doc};
    yyjson_mut_val *like = edit_new(&e);

    edit_text(&e, like, "name", view_make(start, (size_t)((slash != NULL ? slash : end) - start)));
    if (slash != NULL) {
        edit_text(&e, like, "request", view_make(slash + 1, (size_t)(end - slash - 1)));
    }
    c->errors->failed = c->errors->failed || e.failed;
    return end[-1] != '/' && kube_list_index_find(&asked->claims, like) != NULL;
}

/* `ctx` is NULL if the pod has no such container. */
static void check_allocated(const struct check *resource, void *ctx)
{
    struct kvs_view name = pod_text(resource->object, "name");
    struct asked *asked = ctx;

    if (asked != NULL && view_starts_with(name, "claim:")) {
        if (!is_claimed(resource, asked, name)) {
            check_say(resource, "name", kube_bad_string(name),
                      "must match one of the container's resource claims in a format "
                      "'claim:<claimName>/<request>' or 'claim:<claimName>' if request is empty");
        }
    } else if (asked != NULL && kube_tree_index_find(&asked->requests, name) == NULL) {
        check_say(resource, "name", kube_bad_string(name),
                  "must match one of the container's resource requests");
    }
    check_each(resource, "resources", check_health, NULL);
}

static void check_container(const struct check *container, void *ctx)
{
    static const char name[] = "allocatedResourcesStatus";
    const struct containers *all = ctx;
    yyjson_mut_val *spec = kube_keymap_get(&all->specs, pod_text(container->object, "name"));
    struct asked asked;

    check_user(container, all);
    if (kube_json_is_empty(kube_json_get(container->object, name))) {
        return;
    }
    if (all->is_ephemeral) {
        check_forbid(container, name, "must not be specified in container status");
        return;
    }
    /* Indexed once per container, however often its name is repeated. */
    spec = check_seen(container, "name") ? NULL : spec;
    if (kube_tree_index_init(&asked.requests,
                             kube_json_get(kube_json_get(spec, "resources"), "requests")) != 0) {
        container->errors->failed = true;
        return;
    }
    kube_list_index_init(&asked.claims, kube_json_get(kube_json_get(spec, "resources"), "claims"),
                         "name,request");
    check_each(container, name, check_allocated, spec == NULL ? NULL : &asked);
    kube_list_index_fini(&asked.claims);
    kube_tree_index_fini(&asked.requests);
}

/* `specs` is the list in the spec that `statuses` is about; NULL: the ephemeral containers. */
static void check_containers(const struct check *status,
                             const struct check *spec,
                             const char *statuses,
                             const char *specs)
{
    struct containers all = {
        .is_ephemeral = specs == NULL,
        .pod_spec = specs == NULL ? NULL : spec->object,
        .is_windows = kube_json_is(kube_json_get(spec->object, "os"), "name", "windows")};
    struct check old = *status;

    if (kube_json_is_empty(kube_json_get(status->object, statuses))) {
        return;
    }
    old.object = status->old;
    check_index(spec, specs == NULL ? "ephemeralContainers" : specs, "name", &all.specs);
    kube_keymap_init(&all.live);
    if (has_terminated(kube_json_get(old.object, statuses)) &&
        (all.is_ephemeral || !pod_may_restart_all(spec))) {
        check_each(status, statuses, note_live, &all);
        check_each(&old, statuses, check_stays_terminated, &all);
    }
    check_each(status, statuses, check_container, &all);
    kube_keymap_fini(&all.live);
    kube_keymap_fini(&all.specs);
}

/* --- the whole -------------------------------------------------------------------------------- */

static void check_generation(const struct check *c)
{
    int64_t generation = kube_json_get_int(c->object, "observedGeneration", 0);

    if (generation < 0) {
        check_say(c, "observedGeneration", kube_bad_int(generation),
                  "must be a non-negative integer");
    }
}

static void check_condition(const struct check *condition, void *ctx)
{
    (void)ctx;
    check_generation(condition);
    check_text(condition, "Type", pod_text(condition->object, "type"), kube_name_qualified);
}

static void check_claim(const struct check *claim, void *claims)
{
    struct kvs_view name = pod_text(claim->object, "name");
    struct kube_path path = kube_path_child(claim->path, "name");
    yyjson_mut_val *made = kube_json_get(claim->object, "resourceClaimName");

    if (kube_keymap_get(claims, name) == NULL) {
        check_say(claim, "name", kube_bad_string(name),
                  "must match the name of an entry in `spec.resourceClaims`");
    }
    if (check_seen(claim, "name")) {
        kube_errors_duplicate(claim->errors, &path, kube_bad_string(name));
    }
    if (made != NULL) {
        check_text(claim, check_since(claim, 36) ? "resourceClaimName" : "name",
                   check_text_of(made), kube_name_dns1123_subdomain);
    }
}

/* Annotations can be changed together with the status. Kubernetes 1.32 reports errors of conditions
 * under "metadata", too. */
static void
check_metadata(const struct check *status, const struct check *spec, yyjson_mut_val *pod)
{
    struct kube_path path = kube_path_root("metadata");
    struct kube_path annotations = kube_path_child(&path, "annotations");
    struct check at = {.change = status->change,
                       .errors = status->errors,
                       .path = &path,
                       .object = kube_json_get(pod, "metadata")};

    pod_check_annotation_changes(&at, kube_json_get(status->change->old, "metadata"));
    pod_check_annotations(spec, at.object, &annotations);
    at.object = status->object;
    check_each(check_since(status, 33) ? status : &at, "conditions", check_condition, NULL);
}

static void check_nomination(const struct check *status, const struct check *spec)
{
    static const char name[] = "nominatedNodeName";
    struct kvs_view node = pod_text(status->object, name);

    check_name(status, name, kube_name_dns1123_subdomain);
    if (node.len > 0 && pod_text(spec->object, "nodeName").len > 0 &&
        !view_equal(node, pod_text(status->old, name)) &&
        check_gate(status, KUBE_GATE_ClearingNominatedNodeNameAfterBinding)) {
        check_forbid(status, name, "may not be set on pods that are already bound to a node");
    }
}

void pod_check_status(const struct check *status, yyjson_mut_val *pod)
{
    struct kube_path path = kube_path_root("spec");
    struct check spec = {.change = status->change,
                         .errors = status->errors,
                         .path = &path,
                         .object = kube_json_get(pod, "spec")};
    struct kube_keymap claims;

    check_metadata(status, &spec, pod);
    check_nomination(status, &spec);
    check_generation(status);
    /* A pod that was stored without a class gets one from its kubelet. */
    if (pod_text(status->old, "qosClass").len > 0) {
        check_immutable(status, status->old, "qosClass");
    }
    check_containers(status, &spec, "containerStatuses", "containers");
    check_containers(status, &spec, "initContainerStatuses", "initContainers");
    check_containers(status, &spec, "ephemeralContainerStatuses", NULL);
    check_index(&spec, "resourceClaims", "name", &claims);
    check_each(status, "resourceClaimStatuses", check_claim, &claims);
    kube_keymap_fini(&claims);
    device_check_extended_status(status, pod);
    check_ips(status, "podIPs");
    check_host_ips(status);
}
