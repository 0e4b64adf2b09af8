/* Levels and versions as text, and the PodSecurityConfiguration. */
#include <string.h>

#include "base/attr.h"
#include "base/error.h"
#include "base/view.h"
#include "kube/access/admission/pod_security_int.h"
#include "kube/object/text/names.h"

#define GROUP "pod-security.admission.config.k8s.io/"

static const char *const levels[] = {"privileged", "baseline", "restricted"};
/* A level key and a version key for each mode. */
static const char *const mode_keys[] = {"enforce", "enforce-version", "audit", "audit-version",
                                        "warn",    "warn-version"};

const char *security_level_key(enum security_mode mode)
{
    return mode_keys[2 * (size_t)mode];
}

const char *security_version_key(enum security_mode mode)
{
    return mode_keys[2 * (size_t)mode + 1];
}

bool security_parse_level(struct kvs_view text, struct security_standard *standard)
{
    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        if (view_equal_str(text, levels[i])) {
            standard->level = (enum security_level)i;
            return true;
        }
    }
    standard->level = SECURITY_RESTRICTED;
    return false;
}

bool security_parse_version(struct kvs_view text, struct security_standard *standard)
{
    const char *at = text.data;
    int64_t minor = 0;

    standard->is_pinned = false;
    standard->minor = 0;
    if (text.len < 4 || memcmp(at, "v1.", 3) != 0 || (at[3] == '0' && text.len > 4)) {
        return view_equal_str(text, "latest");
    }
    for (size_t i = 3; i < text.len; i++) {
        int digit = at[i] - '0';

        if (digit < 0 || digit > 9 || minor > (INT64_MAX - digit) / 10) {
            return false;
        }
        minor = minor * 10 + digit;
    }
    standard->is_pinned = true;
    standard->minor = minor;
    return true;
}

void security_print(struct buf *to, struct security_standard standard)
{
    if (standard.is_pinned) {
        buf_printf(to, "%s:v1.%lld", levels[standard.level], (long long)standard.minor);
    } else {
        buf_printf(to, "%s:latest", levels[standard.level]);
    }
}

/* --- the configuration ------------------------------------------------------------------------ */

static int
config_refuse(struct kvs_error *error, const char *field, struct kvs_view value, const char *why)
{
    return error_set(error, KVS_E_INVALID, "PodSecurityConfiguration: %s: \"%.*s\": %s", field,
                     (int)(value.len > 64 ? 64 : value.len),
                     value.len == 0 ? "" : (const char *)value.data, why);
}

/* A misspelled field would silently weaken the policy. */
static int config_check_fields(yyjson_mut_val *object,
                               const char *name,
                               const char *const *known,
                               size_t n,
                               struct kvs_error *error)
{
    if (kube_json_is_set(object) && !yyjson_mut_is_obj(object)) {
        return config_refuse(error, name, kube_json_str(object), "must be an object");
    }
    JSON_EACH_KEY(key, object) {
        size_t i = 0;

        while (i < n && !yyjson_mut_equals_str(key, known[i])) {
            i++;
        }
        if (i == n) {
            return config_refuse(error, name, kube_json_str(key), "unknown field");
        }
    }
    return 0;
}

static int
config_read_defaults(yyjson_mut_val *defaults, struct kube_pod_security *s, struct kvs_error *error)
{
    int err = config_check_fields(defaults, "defaults", mode_keys, ARRAY_LEN(mode_keys), error);

    for (size_t i = 0; err == 0 && i < ARRAY_LEN(mode_keys); i++) {
        yyjson_mut_val *value = kube_json_get(defaults, mode_keys[i]);
        struct kvs_view text = kube_json_str(value);
        bool is_level = i % 2 == 0;

        if (!kube_json_is_set(value) || yyjson_mut_equals_str(value, "")) {
            continue;
        }
        if (!(is_level ? security_parse_level : security_parse_version)(text,
                                                                        &s->defaults[i / 2])) {
            err = config_refuse(error, mode_keys[i], text,
                                is_level ? SECURITY_BAD_LEVEL : SECURITY_BAD_VERSION);
        }
    }
    return err;
}

/* `grammar` NULL: any non-empty name. */
static int config_read_names(yyjson_mut_val *exemptions,
                             const char *field,
                             kube_name_fn grammar,
                             struct arena *arena,
                             struct security_names *ret_names,
                             struct kvs_error *error)
{
    yyjson_mut_val *list = kube_json_get(exemptions, field);
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(list);
    struct kvs_view *names = arena_calloc(arena, yyjson_mut_arr_size(list) + 1, sizeof *names);
    struct kube_name_messages messages;
    yyjson_mut_val *item;
    size_t n = 0;

    if (kube_json_is_set(list) && !yyjson_mut_is_arr(list)) {
        return config_refuse(error, field, kube_json_str(list), "must be a list");
    }
    while (names != NULL && (item = yyjson_mut_arr_iter_next(&items)) != NULL) {
        struct kvs_view name = kube_json_str(item);

        if (name.len == 0 || (grammar != NULL && !grammar(name, &messages))) {
            return config_refuse(error, field, name, "invalid name");
        }
        for (size_t i = 0; i < n; i++) {
            if (view_equal(names[i], name)) {
                return config_refuse(error, field, name, "duplicate value");
            }
        }
        if (arena_copy(arena, name, &names[n++]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    *ret_names = (struct security_names){names, n};
    return names == NULL ? KVS_E_NOMEM : 0;
}

static int config_read_exemptions(yyjson_mut_val *exemptions,
                                  struct arena *arena,
                                  struct kube_pod_security *s,
                                  struct kvs_error *error)
{
    static const char *const fields[] = {"usernames", "namespaces", "runtimeClasses"};
    static const kube_name_fn grammars[] = {NULL, kube_name_dns1123_label,
                                            kube_name_dns1123_subdomain};
    struct security_names *lists[] = {&s->exempt_users, &s->exempt_namespaces,
                                      &s->exempt_runtime_classes};
    int err = config_check_fields(exemptions, "exemptions", fields, ARRAY_LEN(fields), error);

    for (size_t i = 0; err == 0 && i < ARRAY_LEN(fields); i++) {
        err = config_read_names(exemptions, fields[i], grammars[i], arena, lists[i], error);
    }
    return err;
}

int kube_pod_security_read(yyjson_mut_val *configuration,
                           struct arena *arena,
                           struct kube_pod_security *ret_settings,
                           struct kvs_error *error)
{
    static const char *const fields[] = {"apiVersion", "kind", "defaults", "exemptions"};
    struct kvs_view version = kube_json_get_str(configuration, "apiVersion");
    struct kube_pod_security s = {0};
    int err;

    if (!view_equal_str(version, GROUP "v1") && !view_equal_str(version, GROUP "v1beta1") &&
        !view_equal_str(version, GROUP "v1alpha1")) {
        return config_refuse(error, "apiVersion", version, "must be " GROUP "v1");
    }
    if (!kube_json_is(configuration, "kind", "PodSecurityConfiguration")) {
        return config_refuse(error, "kind", kube_json_get_str(configuration, "kind"),
                             "must be PodSecurityConfiguration");
    }
    err = config_check_fields(configuration, "top level", fields, ARRAY_LEN(fields), error);
    if (err == 0) {
        err = config_read_defaults(kube_json_get(configuration, "defaults"), &s, error);
    }
    if (err == 0) {
        err = config_read_exemptions(kube_json_get(configuration, "exemptions"), arena, &s, error);
    }
    if (err == 0) {
        *ret_settings = s;
    }
    return err;
}
