/* Pod annotations that Kubernetes interprets: older forms of fields, which must match those fields,
 * and Kubernetes' own markers. */
#include <string.h>

#include "base/view.h"
#include "kube/object/cache/keymap.h"
#include "kube/object/kinds/lookup.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/schema_sizes.h"
#include "kube/object/text/quote.h"

#define SECCOMP_POD       "seccomp.security.alpha.kubernetes.io/pod"
#define SECCOMP_CONTAINER "container.seccomp.security.alpha.kubernetes.io/"
#define APP_ARMOR         "container.apparmor.security.beta.kubernetes.io/"
#define MIRROR            "kubernetes.io/config.mirror"
#define TOLERATIONS       "scheduler.alpha.kubernetes.io/tolerations"
#define DELETION_COST     "controller.kubernetes.io/pod-deletion-cost"

static struct kvs_view behind(struct kvs_view text, const char *prefix)
{
    size_t len = strlen(prefix);

    return view_make((const char *)text.data + len, text.len - len);
}

/* --- values ----------------------------------------------------------------------------------- */

/* A whole number of 32 bits, written as Go writes it. */
static bool is_deletion_cost(struct kvs_view text)
{
    const char *at = text.data;
    size_t i = text.len > 0 && at[0] == '-' ? 1 : 0;
    int64_t cost = 0;

    if (i == text.len || (at[0] == '0' && text.len > 1)) {
        return false;
    }
    for (; i < text.len; i++) {
        cost = cost * 10 + (at[i] - '0');
        if (at[i] < '0' || at[i] > '9' || cost > (int64_t)INT32_MAX + 1) {
            return false;
        }
    }
    return at[0] == '-' || cost <= INT32_MAX;
}

static bool is_seccomp(struct kvs_view profile)
{
    return view_equal_str(profile, "runtime/default") ||
           view_equal_str(profile, "docker/default") || view_equal_str(profile, "unconfined");
}

static void check_seccomp(const struct check *annotations, const char *key, struct kvs_view profile)
{
    if (view_starts_with(profile, "localhost/")) {
        pod_check_local_path(annotations, key, behind(profile, "localhost/"));
    } else if (!is_seccomp(profile)) {
        check_say(annotations, key, kube_bad_string(profile), "must be a valid seccomp profile");
    }
}

static void note_container(const struct check *container, void *names)
{
    void *old;

    if (kube_keymap_put(names, pod_text(container->object, "name"), container->object, &old) != 0) {
        container->errors->failed = true;
    }
}

/* `names` is filled on first use. */
static bool has_container(const struct check *spec, struct kube_keymap *names, struct kvs_view name)
{
    if (names->count == 0) {
        pod_each_container(spec, note_container, names);
    }
    return kube_keymap_get(names, name) != NULL;
}

static void check_app_armor(const struct check *spec,
                            struct kube_keymap *names,
                            const struct kube_path *path,
                            struct kvs_view name,
                            struct kvs_view profile)
{
    BUF(why);

    if (!has_container(spec, names, name)) {
        kube_errors_invalid(spec->errors, path, kube_bad_string(name), "container not found");
    }
    if (profile.len == 0 || view_equal_str(profile, "runtime/default") ||
        view_equal_str(profile, "unconfined") || view_starts_with(profile, "localhost/")) {
        return;
    }
    buf_append_str(&why, "invalid AppArmor profile name: ");
    kube_quote(&why, profile);
    buf_append_u8(&why, 0);
    if (why.failed) {
        spec->errors->failed = true;
    } else {
        kube_errors_invalid(spec->errors, path, kube_bad_string(profile), (const char *)why.data);
    }
}

void pod_check_annotations(const struct check *spec,
                           yyjson_mut_val *metadata,
                           const struct kube_path *annotations)
{
    struct check map = *spec;
    struct kube_keymap names;

    kube_keymap_init(&names);
    map.path = annotations;
    map.object = kube_json_get(metadata, "annotations");
    JSON_EACH_KEY(key, map.object) {
        struct kvs_view name = kube_json_str(key);
        struct kvs_view value = kube_json_str(yyjson_mut_obj_iter_get_val(key));
        struct kube_path path = kube_path_key(annotations, name);

        if (view_equal_str(name, MIRROR) &&
            !kube_json_is_empty(kube_json_get(spec->object, "resourceClaims"))) {
            const struct kube_path none = kube_path_root("[]"); /* an empty path, to Kubernetes */

            kube_errors_forbidden(spec->errors, &none,
                                  "static pods do not support resource claims");
        }
        if (view_equal_str(name, MIRROR) && pod_text(spec->object, "nodeName").len == 0) {
            kube_errors_invalid(spec->errors, &path, kube_bad_string(value),
                                "must set spec.nodeName if mirror pod annotation is set");
        } else if (view_equal_str(name, DELETION_COST) && !is_deletion_cost(value)) {
            kube_errors_invalid(spec->errors, &path, kube_bad_string(value),
                                "must be a 32bit integer");
        } else if (view_equal_str(name, SECCOMP_POD) || view_starts_with(name, SECCOMP_CONTAINER)) {
            check_seccomp(&map, yyjson_mut_get_str(key), value);
        } else if (view_equal_str(name, TOLERATIONS)) {
            check_annotated_list(&map, TOLERATIONS, KUBE_MESSAGE_CORE_V1_TOLERATION,
                                 check_toleration);
        } else if (view_starts_with(name, APP_ARMOR)) {
            check_app_armor(spec, &names, &path, behind(name, APP_ARMOR), value);
        }
    }
    kube_keymap_fini(&names);
}

/* --- against fields --------------------------------------------------------------------------- */

/* The annotation value for a type of profile; "localhost/" is followed by the file name. */
static const char *annotated_type(struct kvs_view type, bool seccomp, struct kvs_view value)
{
    if (view_equal_str(type, "Unconfined")) {
        return "unconfined";
    }
    if (view_equal_str(type, "RuntimeDefault")) {
        return seccomp && view_equal_str(value, "docker/default") ? "docker/default"
                                                                  : "runtime/default";
    }
    return view_equal_str(type, "Localhost") ? "localhost/" : NULL;
}

/* `profile` is the field, `value` the annotation. */
static void check_match(const struct check *profile, struct kvs_view value, bool seccomp)
{
    struct kvs_view type = pod_text(profile->object, "type");
    const char *expected = annotated_type(type, seccomp, value);
    bool has_file = view_equal_str(type, "Localhost");

    if (expected == NULL) {
        return;
    }
    if (has_file ? !view_starts_with(value, expected) : !view_equal_str(value, expected)) {
        check_forbid(profile, "type",
                     seccomp ? "seccomp type in annotation and field must match"
                             : "apparmor type in annotation and field must match");
    } else if (has_file && !view_equal(behind(value, expected),
                                       pod_text(profile->object, "localhostProfile"))) {
        check_forbid(profile, "localhostProfile",
                     seccomp ? "seccomp profile in annotation and field must match"
                             : "apparmor profile in annotation and field must match");
    }
}

struct match {
    yyjson_mut_val *annotations;
    struct kube_tree_index *index; /* of `annotations` */
    yyjson_mut_val *of_pod;        /* the pod's AppArmor profile */
    const char *prefix;
    const char *field;
    bool seccomp;
};

static void match_container(const struct check *container, void *ctx)
{
    const struct match *m = ctx;
    struct kvs_view name = pod_text(container->object, "name");
    struct kube_path context_path;
    struct kube_path path;
    struct check context;
    struct check profile;
    yyjson_mut_val *value;
    char key[512];

    (void)snprintf(key, sizeof key, "%s%.*s", m->prefix, (int)(name.len < 400 ? name.len : 400),
                   (const char *)name.data);
    check_enter(container, "securityContext", &context_path, &context);
    check_enter(&context, m->field, &path, &profile);
    profile.object = yyjson_mut_is_obj(profile.object) ? profile.object : m->of_pod;
    value = check_lookup(m->index, view_str(key));
    if (value != NULL && yyjson_mut_is_obj(profile.object)) {
        check_match(&profile, kube_json_str(value), m->seccomp);
    }
}

void pod_check_profiles_match(const struct check *spec, yyjson_mut_val *metadata)
{
    struct match m = {.annotations = kube_json_get(metadata, "annotations"),
                      .prefix = SECCOMP_CONTAINER,
                      .field = "seccompProfile",
                      .seccomp = true};
    yyjson_mut_val *of_pod = kube_json_get(m.annotations, SECCOMP_POD);
    struct kube_path context_path;
    struct kube_path path;
    struct check context;
    struct check profile;
    struct kube_tree_index index;

    if (kube_json_is_empty(m.annotations)) {
        return;
    }
    m.index = check_index_map(spec, &index, m.annotations);
    check_enter(spec, "securityContext", &context_path, &context);
    check_enter(&context, "seccompProfile", &path, &profile);
    if (of_pod != NULL && yyjson_mut_is_obj(profile.object)) {
        check_match(&profile, kube_json_str(of_pod), true);
    }
    pod_each_container(spec, match_container, &m);
    if (!kube_json_is(kube_json_get(spec->object, "os"), "name", "windows")) {
        m = (struct match){.annotations = m.annotations,
                           .index = &index,
                           .of_pod = kube_json_get(context.object, "appArmorProfile"),
                           .prefix = APP_ARMOR,
                           .field = "appArmorProfile"};
        pod_each_container(spec, match_container, &m);
    }
    kube_tree_index_fini(&index);
}

/* --- changes ---------------------------------------------------------------------------------- */

static bool is_fixed(yyjson_mut_val *key)
{
    struct kvs_view name = kube_json_str(key);

    return view_starts_with(name, APP_ARMOR) || view_equal_str(name, MIRROR);
}

static void say_fixed(const struct check *metadata, yyjson_mut_val *key, bool is_new)
{
    struct kvs_view name = kube_json_str(key);
    struct kube_path annotations = kube_path_child(metadata->path, "annotations");
    struct kube_path path = kube_path_key(&annotations, name);

    if (view_starts_with(name, APP_ARMOR)) {
        kube_errors_forbidden(metadata->errors, &path,
                              is_new ? "may not add AppArmor annotations"
                                     : "may not remove or update AppArmor annotations");
    } else if (view_equal_str(name, MIRROR)) {
        kube_errors_forbidden(metadata->errors, &path,
                              is_new ? "may not add mirror pod annotation"
                                     : "may not remove or update mirror pod annotation");
    }
}

void pod_check_annotation_changes(const struct check *metadata, yyjson_mut_val *old)
{
    yyjson_mut_val *now = kube_json_get(metadata->object, "annotations");
    yyjson_mut_val *before = kube_json_get(old, "annotations");
    struct kube_tree_index index;

    (void)check_index_map(metadata, &index, now);
    JSON_EACH_KEY(key, before) {
        yyjson_mut_val *value = yyjson_mut_obj_iter_get_val(key);

        if (is_fixed(key) && !view_equal(kube_json_str(check_lookup(&index, kube_json_str(key))),
                                         kube_json_str(value))) {
            say_fixed(metadata, key, false);
        }
    }
    kube_tree_index_fini(&index);
    (void)check_index_map(metadata, &index, before);
    JSON_EACH_KEY(key, now) {
        if (is_fixed(key) && check_lookup(&index, kube_json_str(key)) == NULL) {
            say_fixed(metadata, key, true);
        }
    }
    kube_tree_index_fini(&index);
}
