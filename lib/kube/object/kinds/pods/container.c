/* The containers of a pod: those that run, those that go before them, and visitors. */
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "kube/object/kinds/pods/container_restart.h"
#include "kube/object/kinds/pods/pod_int.h"

/* --- ports ------------------------------------------------------------------------------------ */

static void check_port_of(const struct check *port, void *ctx)
{
    static const char *const protocols[] = {"SCTP", "TCP", "UDP"};
    struct kvs_view name = pod_text(port->object, "name");
    struct kube_path path = kube_path_child(port->path, "name");
    struct kube_name_messages messages;

    (void)ctx;
    if (name.len > 0 && !kube_name_port(name, &messages)) {
        kube_errors_names(port->errors, &path, name, &messages);
    } else if (name.len > 0 && check_seen(port, "name")) {
        kube_errors_duplicate(port->errors, &path, kube_bad_string(name));
    }
    if (kube_json_get_int(port->object, "containerPort", 0) == 0) {
        check_need(port, "containerPort", "");
    } else {
        check_range(port, "containerPort", 1, UINT16_MAX);
    }
    if (kube_json_get_int(port->object, "hostPort", 0) != 0) {
        check_range(port, "hostPort", 1, UINT16_MAX);
    }
    check_required_one_of(port, "protocol", protocols, ARRAY_LEN(protocols));
}

/* `container`: what its list has seen is of all the pod. */
static void check_host_port(const struct check *port, void *container)
{
    int64_t number = kube_json_get_int(port->object, "hostPort", 0);
    struct kube_path path = kube_path_child(port->path, "hostPort");
    struct kvs_view protocol = pod_text(port->object, "protocol");
    struct kvs_view ip = pod_text(port->object, "hostIP");
    char text[128];

    if (number == 0) {
        return;
    }
    (void)snprintf(text, sizeof text, "%.*s/%.*s/%lld", (int)protocol.len,
                   (const char *)protocol.data, (int)ip.len, (const char *)ip.data,
                   (long long)number);
    if (check_seen_text(container, view_str(text))) {
        kube_errors_duplicate(port->errors, &path, kube_bad_string(view_str(text)));
    }
}

static void check_host_ports(const struct check *container, void *ctx)
{
    struct check all = *container;

    (void)ctx;
    check_each(container, "ports", check_host_port, &all);
}

/* They run one after the other, so each has its ports to itself; errors name the first. */
static void check_own_host_ports(const struct check *container)
{
    struct kube_path path = kube_path_index(container->path->parent, 0);
    struct kube_keymap seen;
    struct check first = *container;

    kube_keymap_init(&seen);
    first.path = &path;
    first.seen = &seen;
    check_host_ports(&first, NULL);
    kube_keymap_fini(&seen);
}

/* A template may leave the port of the host to be filled in when the pod is made. */
static void check_network_port(const struct check *port, void *ctx)
{
    const struct pod_rules *rules = ctx;
    int64_t host = kube_json_get_int(port->object, "hostPort", 0);

    if ((rules->is_pod || host != 0) &&
        host != kube_json_get_int(port->object, "containerPort", 0)) {
        check_say(port, "hostPort", kube_bad_int(host),
                  "must match `containerPort` when `hostNetwork` is true");
    }
}

static void check_network_ports(const struct check *container, void *ctx)
{
    check_each(container, "ports", check_network_port, ctx);
}

/* --- what all have in common ------------------------------------------------------------------ */

static void check_resize(const struct check *policy, void *ctx)
{
    static const char *const resources[] = {"cpu", "memory"};
    static const char *const restarts[] = {"NotRequired", "RestartContainer"};
    static const char *const names[] = {"resourceName", "restartPolicy"};
    const struct pod_rules *rules = ctx;
    const struct kube_path *list = policy->path->parent;

    if (check_seen(policy, names[0])) {
        kube_errors_duplicate(policy->errors, policy->path,
                              kube_bad_string(pod_text(policy->object, names[0])));
    }
    for (size_t i = 0; i < 2; i++) {
        const char *const *supported = i == 0 ? resources : restarts;
        struct kvs_view text = pod_text(policy->object, names[i]);

        if (text.len == 0) {
            kube_errors_required(policy->errors, list, "");
        } else if (!view_equal_str(text, supported[0]) && !view_equal_str(text, supported[1])) {
            kube_errors_not_supported(policy->errors, list, kube_bad_string(text), supported, 2);
        }
    }
    if (kube_json_is(rules->spec->object, "restartPolicy", "Never") &&
        !kube_json_is(policy->object, names[1], "NotRequired")) {
        kube_errors_invalid(policy->errors, list,
                            kube_bad_string(pod_text(policy->object, names[1])),
                            "must be 'NotRequired' when `restartPolicy` is 'Never'");
    }
}

static void check_common(const struct check *container, struct pod_rules *rules)
{
    static const char *const ends[] = {"File", "FallbackToLogsOnError"};
    static const char *const pulls[] = {"Always", "IfNotPresent", "Never"};
    struct kube_path path;
    struct check resources;

    pod_required_name(container, "name", kube_name_dns1123_label);
    (void)check_required(container, "image");
    check_required_one_of(container, "terminationMessagePolicy", ends, ARRAY_LEN(ends));
    check_each(container, "ports", check_port_of, NULL);
    pod_check_env(container, rules);
    pod_check_mounts(container, rules);
    check_required_one_of(container, "imagePullPolicy", pulls, ARRAY_LEN(pulls));
    check_enter(container, "resources", &path, &resources);
    pod_check_resources(&resources, rules);
    check_each(container, "resizePolicy", check_resize, rules);
    pod_check_container_security(container, rules->spec);
}

static void say_duplicate(const struct check *container)
{
    struct kube_path path = kube_path_child(container->path, "name");

    kube_errors_duplicate(container->errors, &path,
                          kube_bad_string(pod_text(container->object, "name")));
}

/* --- containers ------------------------------------------------------------------------------- */

static void check_container(const struct check *container, void *ctx)
{
    check_common(container, ctx);
    if (check_seen(container, "name")) {
        say_duplicate(container);
    }
    pod_check_running(container, ctx);
    container_check_restart(container, false);
}

static void check_init_resize(const struct check *policy, void *ctx)
{
    (void)ctx;
    if (kube_gates_minor(policy->change->gates) >= 36 &&
        kube_json_is(policy->object, "restartPolicy", "RestartContainer")) {
        check_say(policy, "restartPolicy", kube_bad_string(view_str("RestartContainer")),
                  "must not be set to 'RestartContainer' for non-sidecar initContainers");
    }
}

/* What starts before the others and ends has no probes, unless it goes on as a sidecar. */
static void check_init_container(const struct check *container, void *ctx)
{
    static const char *const running[] = {"lifecycle", "livenessProbe", "readinessProbe",
                                          "startupProbe"};
    struct pod_rules *rules = ctx;
    struct kvs_view name = pod_text(container->object, "name");

    check_common(container, rules);
    container_check_restart(container, true);
    if (name.len > 0 &&
        (kube_keymap_get(&rules->containers, name) != NULL || check_seen(container, "name"))) {
        say_duplicate(container);
    }
    check_own_host_ports(container);
    if (kube_json_is(container->object, "restartPolicy", "Always")) {
        pod_check_running(container, rules);
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(running); i++) {
        if (kube_json_is_set(kube_json_get(container->object, running[i]))) {
            check_forbid(container, running[i],
                         "may not be set for init containers without restartPolicy=Always");
        }
    }
    check_each(container, "resizePolicy", check_init_resize, NULL);
}

/* --- visitors --------------------------------------------------------------------------------- */

static void check_no_sub_path(const struct check *mount, void *ctx)
{
    static const char *const names[] = {"subPath", "subPathExpr"};

    (void)ctx;
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (pod_text(mount->object, names[i]).len > 0) {
            check_forbid(mount, names[i], "cannot be set for an Ephemeral Container");
        }
    }
}

void pod_check_image_blanks(const struct check *container, void *ctx)
{
    struct kvs_view image = pod_text(container->object, "image");
    const unsigned char *text = image.data;

    (void)ctx;
    if (image.len > 0 && (isspace(text[0]) != 0 || isspace(text[image.len - 1]) != 0)) {
        check_say(container, "image", kube_bad_string(image),
                  "must not have leading or trailing whitespace");
    }
}

/* A visitor serves nobody, so it has nothing that a service needs. */
static void check_ephemeral_container(const struct check *container, void *ctx)
{
    static const char *const services[] = {"ports",          "resources",          "resizePolicy",
                                           "restartPolicy",  "restartPolicyRules", "livenessProbe",
                                           "readinessProbe", "startupProbe",       "lifecycle"};
    struct pod_rules *rules = ctx;
    struct kvs_view name = pod_text(container->object, "name");
    struct kvs_view target = pod_text(container->object, "targetContainerName");
    struct kube_path path = kube_path_child(container->path, "targetContainerName");

    check_common(container, rules);
    pod_check_image_blanks(container, NULL);
    if (name.len > 0 &&
        (kube_keymap_get(&rules->containers, name) != NULL ||
         kube_keymap_get(&rules->init_containers, name) != NULL || check_seen(container, "name"))) {
        say_duplicate(container);
    }
    if (target.len > 0 && kube_keymap_get(&rules->containers, target) == NULL &&
        kube_keymap_get(&rules->init_containers, target) == NULL) {
        kube_errors_not_found(container->errors, &path, kube_bad_string(target));
    }
    for (size_t i = 0; i < ARRAY_LEN(services); i++) {
        yyjson_mut_val *value = kube_json_get(container->object, services[i]);

        /* Only resources is always there. An empty list has become null, and counts. */
        if (strcmp(services[i], "resources") == 0 ? !kube_json_is_empty(value) : value != NULL) {
            check_forbid(container, services[i], "cannot be set for an Ephemeral Container");
        }
    }
    check_each(container, "volumeMounts", check_no_sub_path, NULL);
}

/* --- all of them ------------------------------------------------------------------------------ */

void pod_check_containers(struct pod_rules *rules)
{
    const struct check *spec = rules->spec;

    if (kube_json_is_empty(kube_json_get(spec->object, "containers"))) {
        check_need(spec, "containers", "");
    }
    check_each(spec, "containers", check_container, rules);
    check_each(spec, "containers", check_host_ports, NULL);
    check_each(spec, "initContainers", check_init_container, rules);
    check_each(spec, "ephemeralContainers", check_ephemeral_container, rules);
    if (kube_json_get_bool(spec->object, "hostNetwork")) {
        check_each(spec, "containers", check_network_ports, rules);
    }
}

void pod_each_container(const struct check *spec, check_item_fn *fn, void *ctx)
{
    check_each(spec, "initContainers", fn, ctx);
    check_each(spec, "containers", fn, ctx);
    check_each(spec, "ephemeralContainers", fn, ctx);
}
