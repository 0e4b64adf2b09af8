/* Environment of containers: variables, and where their values come from. */
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/versions.h"

/* Name and key in a ConfigMap or a Secret. */
static void check_key_ref(const struct check *ref)
{
    check_text(ref, "name", pod_text(ref->object, "name"), kube_name_dns1123_subdomain);
    pod_required_name(ref, "key", kube_name_config_key);
}

static void check_file_ref(const struct check *ref, const struct pod_rules *rules)
{
    struct kvs_view name = pod_text(ref->object, "volumeName");
    struct kube_path path = kube_path_child(ref->path, "volumeName");
    yyjson_mut_val *volume = kube_keymap_get(&rules->volumes, name);

    pod_required_name(ref, "key", kube_name_env_var_relaxed);
    pod_required_name(ref, "volumeName", kube_name_dns1123_label);
    if (check_required(ref, "path")) {
        pod_check_no_backsteps(ref, "path", pod_text(ref->object, "path"));
    }
    volume = volume != NULL ? volume : kube_keymap_get(&rules->invalid_volumes, name);
    if (volume == NULL) {
        kube_errors_not_found(ref->errors, &path, kube_bad_string(name));
    } else if (kube_json_get(volume, "emptyDir") == NULL) {
        check_say(ref, "volumeName", kube_bad_string(name),
                  "referenced volume must be of type emptyDir");
    }
}

static void check_source(const struct check *ref, size_t type, const struct pod_rules *rules)
{
    if (type == 0) {
        pod_check_field_ref(ref, false);
    } else if (type == 1) {
        pod_check_resource_ref(ref, false);
    } else if (type == 4) {
        check_file_ref(ref, rules);
    } else {
        check_key_ref(ref);
    }
}

static void check_value_from(const struct check *env, const struct pod_rules *rules)
{
    static const char *const types[] = {"fieldRef", "resourceFieldRef", "configMapKeyRef",
                                        "secretKeyRef", "fileKeyRef"};
    size_t n = 0;
    struct kube_path path;
    struct check from;

    check_enter(env, "valueFrom", &path, &from);
    if (!yyjson_mut_is_obj(from.object)) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        struct kube_path ref_path;
        struct check ref;

        check_enter(&from, types[i], &ref_path, &ref);
        if (yyjson_mut_is_obj(ref.object)) {
            n++;
            check_source(&ref, i, rules);
        }
    }
    if (n == 0) {
        pod_say_here(
            &from, kube_bad_string(view_str("")),
            check_gate(env, KUBE_GATE_EnvFiles)
                ? "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef`, "
                  "`secretKeyRef` or `fileKeyRef`"
                : "must specify one of: `fieldRef`, `resourceFieldRef`, `configMapKeyRef` or "
                  "`secretKeyRef`");
    } else if (pod_text(env->object, "value").len > 0) {
        pod_say_here(&from, kube_bad_string(view_str("")),
                     "may not be specified when `value` is not empty");
    } else if (n > 1) {
        pod_say_here(&from, kube_bad_string(view_str("")),
                     "may not have more than one field specified at a time");
    }
}

static void check_variable(const struct check *env, void *ctx)
{
    pod_required_name(env, "name", kube_name_env_var_relaxed);
    check_value_from(env, ctx);
}

/* A wrong number of sources is reported at the whole list. */
static void check_env_from(const struct check *env, void *ctx)
{
    static const char *const types[] = {"configMapRef", "secretRef"};
    const struct kube_path *list = ctx;
    size_t n = 0;

    check_name(env, "prefix", kube_name_env_var_relaxed);
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        struct kube_path path;
        struct check ref;

        check_enter(env, types[i], &path, &ref);
        if (yyjson_mut_is_obj(ref.object)) {
            n++;
            pod_required_name(&ref, "name", kube_name_dns1123_subdomain);
        }
    }
    if (n != 1) {
        kube_errors_invalid(env->errors, list, kube_bad_string(view_str("")),
                            n == 0 ? "must specify one of: `configMapRef` or `secretRef`"
                                   : "may not have more than one field specified at a time");
    }
}

void pod_check_env(const struct check *container, struct pod_rules *rules)
{
    struct kube_path list = kube_path_child(container->path, "envFrom");

    check_each(container, "env", check_variable, rules);
    check_each(container, "envFrom", check_env_from, &list);
}
