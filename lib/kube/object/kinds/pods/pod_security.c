/* Validation of security contexts: users, profiles, capabilities. */
#include <ctype.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/versions.h"

/* --- profiles --------------------------------------------------------------------------------- */

static const char *const profiles[] = {"Localhost", "RuntimeDefault", "Unconfined"};

static void check_profile_type(const struct check *profile, const char *missing)
{
    if (pod_text(profile->object, "type").len == 0) {
        check_need(profile, "type", missing);
    } else {
        check_one_of(profile, "type", profiles, ARRAY_LEN(profiles));
    }
}

static void check_seccomp(const struct check *context)
{
    static const char name[] = "localhostProfile";
    struct kube_path path;
    struct check profile;
    bool has_file;

    check_enter(context, "seccompProfile", &path, &profile);
    if (!yyjson_mut_is_obj(profile.object)) {
        return;
    }
    has_file = yyjson_mut_is_str(kube_json_get(profile.object, name));
    check_profile_type(&profile, "type is required when seccompProfile is set");
    if (!kube_json_is(profile.object, "type", "Localhost")) {
        if (has_file) {
            pod_say_json(&profile, name, profile.object,
                         "can only be set when seccomp type is Localhost");
        }
    } else if (!has_file) {
        check_need(&profile, name, "must be set when seccomp type is Localhost");
    } else {
        pod_check_local_path(&profile, name, pod_text(profile.object, name));
    }
}

static void check_app_armor_file(const struct check *profile, const char *name)
{
    enum { LONGEST = 4095 };
    struct kvs_view file = pod_text(profile->object, name);
    struct kube_path path = kube_path_child(profile->path, name);
    const unsigned char *text = file.data;

    if (file.len == 0) {
        check_need(profile, name, "must be set when AppArmor type is Localhost");
    } else if (isspace(text[0]) != 0 || isspace(text[file.len - 1]) != 0) {
        check_say(profile, name, kube_bad_string(file), "must not be padded with whitespace");
    }
    if (file.len > LONGEST) {
        kube_errors_too_long(profile->errors, &path, LONGEST);
    }
}

static void check_app_armor(const struct check *context)
{
    static const char name[] = "localhostProfile";
    struct kube_path path;
    struct check profile;

    check_enter(context, "appArmorProfile", &path, &profile);
    if (!yyjson_mut_is_obj(profile.object)) {
        return;
    }
    if (kube_json_is(profile.object, "type", "Localhost")) {
        check_app_armor_file(&profile, name);
        return;
    }
    check_profile_type(&profile, "type is required when appArmorProfile is set");
    if (yyjson_mut_is_str(kube_json_get(profile.object, name)) &&
        (kube_json_is(profile.object, "type", "RuntimeDefault") ||
         kube_json_is(profile.object, "type", "Unconfined"))) {
        check_say(&profile, name, kube_bad_string(pod_text(profile.object, name)),
                  "can only be set when AppArmor type is Localhost");
    }
}

/* --- pods ------------------------------------------------------------------------------------- */

static void check_group(const struct check *context, size_t i, yyjson_mut_val *group)
{
    struct kube_path list = kube_path_child(context->path, "supplementalGroups");
    struct kube_path path = kube_path_index(&list, i);
    int64_t number = yyjson_mut_get_sint(group);
    struct kube_name_messages messages;

    if (!kube_name_user_id(number, &messages)) {
        kube_errors_invalid(context->errors, &path, kube_bad_int(number), messages.text[0]);
    }
}

/* Words of lowercase letters and digits, with `-` and `_` inside, separated by dots or slashes. */
static bool is_sysctl(struct kvs_view name)
{
    enum { LONGEST = 253 };
    const char *text = name.data;
    bool inside = false; /* the last character may end a word */

    for (size_t i = 0; i < name.len; i++) {
        bool separates = text[i] == '.' || text[i] == '/';

        if (islower((unsigned char)text[i]) != 0 || isdigit((unsigned char)text[i]) != 0) {
            inside = true;
        } else if (separates ? !inside
                             : (text[i] != '-' && text[i] != '_') || i == 0 || text[i - 1] == '.' ||
                                   text[i - 1] == '/') {
            return false;
        } else {
            inside = false;
        }
    }
    return inside && name.len <= LONGEST;
}

static bool is_of_ipc(struct kvs_view name)
{
    return view_starts_with(name, "kernel/shm") || view_starts_with(name, "kernel/msg") ||
           view_starts_with(name, "fs/mqueue/") || view_equal_str(name, "kernel/sem") ||
           view_starts_with(name, "kernel.shm") || view_starts_with(name, "kernel.msg") ||
           view_starts_with(name, "fs.mqueue.") || view_equal_str(name, "kernel.sem");
}

/* In a namespace shared with the host, a sysctl would change the node. */
static void check_sysctl(const struct check *sysctl, void *ctx)
{
    const struct check *spec = ctx;
    struct kvs_view name = pod_text(sysctl->object, "name");
    struct kube_path path = kube_path_child(sysctl->path, "name");

    if (!check_required(sysctl, "name")) {
        return;
    }
    if (!is_sysctl(name)) {
        check_say(sysctl, "name", kube_bad_string(name),
                  "must have at most 253 characters and match regex "
                  "^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$");
    } else if (kube_keymap_get(sysctl->seen, name) != NULL) {
        kube_errors_duplicate(sysctl->errors, &path, kube_bad_string(name));
    }
    if (kube_json_get_bool(spec->object, "hostNetwork") &&
        (view_starts_with(name, "net.") || view_starts_with(name, "net/"))) {
        check_say(sysctl, "name", kube_bad_string(name),
                  "may not be specified when 'hostNetwork' is true");
    } else if (kube_json_get_bool(spec->object, "hostIPC") && is_of_ipc(name)) {
        check_say(sysctl, "name", kube_bad_string(name),
                  "may not be specified when 'hostIPC' is true");
    }
    (void)check_seen(sysctl, "name");
}

static void check_process_namespace(const struct check *spec, const struct check *context)
{
    if (kube_json_get_bool(spec->object, "shareProcessNamespace") &&
        kube_json_get_bool(spec->object, "hostPID")) {
        check_say(context, "shareProcessNamespace", kube_bad_bool(true),
                  "ShareProcessNamespace and HostPID cannot both be enabled");
    }
}

void pod_check_security(const struct check *spec)
{
    static const char *const changes[] = {"Always", "OnRootMismatch"};
    static const char *const groups[] = {"Merge", "Strict"};
    static const char *const labels[] = {"MountOption", "Recursive"};
    size_t n_gated = kube_gates_is_on(spec->change->gates, KUBE_GATE_SELinuxMount) ? 0 : 1;
    struct kube_path path;
    struct check context;
    struct check whole = *spec;

    check_enter(spec, "securityContext", &path, &context);
    check_range(&context, "fsGroup", 0, INT32_MAX);
    check_range(&context, "runAsUser", 0, INT32_MAX);
    check_range(&context, "runAsGroup", 0, INT32_MAX);
    JSON_EACH(group, kube_json_get(context.object, "supplementalGroups")) {
        check_group(&context, JSON_INDEX(group), group);
    }
    check_process_namespace(spec, &context);
    check_each(&context, "sysctls", check_sysctl, &whole);
    pod_one_of(&context, "fsGroupChangePolicy", changes, ARRAY_LEN(changes));
    check_seccomp(&context);
    pod_check_windows_options(&context);
    check_app_armor(&context);
    pod_one_of(&context, "supplementalGroupsPolicy", groups, ARRAY_LEN(groups));
    pod_one_of(&context, "seLinuxChangePolicy", labels + n_gated, ARRAY_LEN(labels) - n_gated);
}

/* --- containers ------------------------------------------------------------------------------- */

/* With allowPrivilegeEscalation false, nothing else may grant privileges. */
static void check_escalation(const struct check *context)
{
    yyjson_mut_val *allowed = kube_json_get(context->object, "allowPrivilegeEscalation");
    yyjson_mut_val *capabilities = kube_json_get(context->object, "capabilities");

    if (!yyjson_mut_is_false(allowed)) {
        return;
    }
    if (kube_json_get_bool(context->object, "privileged")) {
        pod_say_json(context, NULL, context->object,
                     "cannot set `allowPrivilegeEscalation` to false and `privileged` to true");
    }
    JSON_EACH(capability, kube_json_get(capabilities, "add")) {
        if (view_equal_str(kube_json_str(capability), "CAP_SYS_ADMIN")) {
            pod_say_json(context, NULL, context->object,
                         "cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` "
                         "CAP_SYS_ADMIN");
        }
    }
}

void pod_check_container_security(const struct check *container, const struct check *spec)
{
    static const char *const mounts[] = {"Default", "Unmasked"};
    struct kube_path path;
    struct check context;

    check_enter(container, "securityContext", &path, &context);
    if (!yyjson_mut_is_obj(context.object)) {
        return;
    }
    check_range(&context, "runAsUser", 0, INT32_MAX);
    check_range(&context, "runAsGroup", 0, INT32_MAX);
    pod_one_of(&context, "procMount", mounts, ARRAY_LEN(mounts));
    if (kube_json_is(context.object, "procMount", "Unmasked") &&
        !yyjson_mut_is_false(kube_json_get(spec->object, "hostUsers"))) {
        check_say(&context, "procMount", kube_bad_string(view_str("Unmasked")),
                  "`hostUsers` must be false to use `Unmasked`");
    }
    check_seccomp(&context);
    check_escalation(&context);
    pod_check_windows_options(&context);
    check_app_armor(&context);
}

static void check_no_devices(const struct check *container, void *ctx)
{
    (void)ctx;
    if (!kube_json_is_empty(kube_json_get(container->object, "volumeDevices"))) {
        check_forbid(container, "volumeDevices", "when `hostUsers` is false");
    }
}

void pod_check_host_users(const struct check *spec)
{
    static const char *const names[][2] = {
        {"hostNetwork", "hostNetwork"}, {"hostPID", "HostPID"}, {"hostIPC", "HostIPC"}};

    if (!yyjson_mut_is_false(kube_json_get(spec->object, "hostUsers"))) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (kube_json_get_bool(spec->object, names[i][0])) {
            check_forbid(spec, names[i][1],
                         check_since(spec, 34) ? "when `hostUsers` is false"
                                               : "when `pod.Spec.HostUsers` is false");
        }
    }
    if (check_since(spec, 34)) {
        pod_each_container(spec, check_no_devices, NULL);
    }
}
