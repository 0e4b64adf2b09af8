/* Validation of the downward API: references to pod fields and container resources. */
#include <ctype.h>

#include "base/among.h"
#include "base/view.h"
#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/pods/subscript.h"

static const char *const in_volumes[] = {"metadata.annotations", "metadata.labels", "metadata.name",
                                         "metadata.namespace", "metadata.uid"};
static const char *const in_environment[] = {"metadata.name",
                                             "metadata.namespace",
                                             "metadata.uid",
                                             "spec.nodeName",
                                             "spec.serviceAccountName",
                                             "status.hostIP",
                                             "status.hostIPs",
                                             "status.podIP",
                                             "status.podIPs"};
static const char *const with_keys[] = {"metadata.annotations", "metadata.labels"};
/* Fields that exist, but are allowed neither in volumes nor in the environment. */
static const char *const other_fields[] = {"spec.restartPolicy", "spec.schedulerName",
                                           "status.phase"};
static const char *const amounts[] = {
    "limits.cpu",   "limits.ephemeral-storage",   "limits.memory",
    "requests.cpu", "requests.ephemeral-storage", "requests.memory"};

/* --- fields ----------------------------------------------------------------------------------- */

/* Annotation keys are checked in lowercase, label keys as written. */
static void check_subscript(const struct check *ref, struct kvs_view path, struct kvs_view key)
{
    struct kube_name_messages messages;
    struct kvs_view lower = key;

    if (view_equal_str(path, "metadata.annotations") && key.len > 0) {
        char *copy = arena_strndup(&ref->errors->arena, key.data, key.len);

        if (copy == NULL) {
            ref->errors->failed = true;
            return;
        }
        for (size_t i = 0; i < key.len; i++) {
            copy[i] = (char)tolower((unsigned char)copy[i]);
        }
        lower = view_make(copy, key.len);
    }
    if (!kube_name_qualified(lower, &messages)) {
        kube_errors_names(ref->errors, ref->path, lower, &messages);
    }
}

static void say_no_field(const struct check *ref, struct kvs_view field, const char *why)
{
    pod_say(ref, "fieldPath", kube_bad_string(field), "error converting fieldPath: %s: %.*s", why,
            (int)field.len, (const char *)field.data);
}

void pod_check_field_ref(const struct check *ref, bool in_volume)
{
    const char *const *supported = in_volume ? in_volumes : in_environment;
    size_t n = in_volume ? ARRAY_LEN(in_volumes) : ARRAY_LEN(in_environment);
    struct kvs_view version = pod_text(ref->object, "apiVersion");
    struct kvs_view field = pod_text(ref->object, "fieldPath");
    struct kube_path path = kube_path_child(ref->path, "fieldPath");
    struct kvs_view outer;
    struct kvs_view key;

    if (!check_required(ref, "apiVersion") || !check_required(ref, "fieldPath")) {
        return;
    }
    if (!view_equal_str(version, "v1")) {
        pod_say(ref, "fieldPath", kube_bad_string(field),
                "error converting fieldPath: unsupported pod version: %.*s", (int)version.len,
                (const char *)version.data);
    } else if (kube_subscript_split(field, &outer, &key)) {
        if (view_is_among(outer, with_keys, ARRAY_LEN(with_keys))) {
            check_subscript(ref, outer, key);
        } else {
            say_no_field(ref, field, "field label does not support subscript");
        }
    } else if (view_equal_str(field, "spec.host")) {
        if (in_volume) {
            kube_errors_not_supported(ref->errors, &path,
                                      kube_bad_string(view_str("spec.nodeName")), supported, n);
        }
    } else if (!view_is_among(field, in_volumes, ARRAY_LEN(in_volumes)) &&
               !view_is_among(field, in_environment, ARRAY_LEN(in_environment)) &&
               !view_is_among(field, other_fields, ARRAY_LEN(other_fields))) {
        say_no_field(ref, field, "field label not supported");
    } else if (!view_is_among(field, supported, n)) {
        kube_errors_not_supported(ref->errors, &path, kube_bad_string(field), supported, n);
    }
}

/* --- resources -------------------------------------------------------------------------------- */

#define UNITS "1, 1k, 1M, 1G, 1T, 1P, 1E, 1Ki, 1Mi, 1Gi, 1Ti, 1Pi, 1Ei"

static void check_divisor(const struct check *ref, struct kvs_view resource)
{
    static const char *const of_cpu[] = {"1m", "1"};
    static const char *const of_bytes[] = {"1",   "1k",  "1M",  "1G",  "1T",  "1P", "1E",
                                           "1Ki", "1Mi", "1Gi", "1Ti", "1Pi", "1Ei"};
    struct kvs_view divisor = pod_text(ref->object, "divisor");
    struct kube_quantity q;
    const char *what = NULL;

    if (divisor.len == 0 || kube_quantity_parse(divisor, &q, NULL) != 0 || q.nano == 0) {
        return;
    }
    if (view_equal_str(resource, "limits.cpu") || view_equal_str(resource, "requests.cpu")) {
        if (!view_is_among(divisor, of_cpu, ARRAY_LEN(of_cpu))) {
            check_say(ref, "divisor", kube_bad_string(resource),
                      "only divisor's values 1m and 1 are supported with the cpu resource");
        }
        return;
    }
    if (view_equal_str(resource, "limits.memory") || view_equal_str(resource, "requests.memory")) {
        what = "memory";
    } else if (view_equal_str(resource, "limits.ephemeral-storage") ||
               view_equal_str(resource, "requests.ephemeral-storage")) {
        what = "local ephemeral storage";
    } else if (view_starts_with(resource, "limits.hugepages-") ||
               view_starts_with(resource, "requests.hugepages-")) {
        what = "hugepages";
    }
    if (what != NULL && !view_is_among(divisor, of_bytes, ARRAY_LEN(of_bytes))) {
        pod_say(ref, "divisor", kube_bad_string(resource),
                "only divisor's values " UNITS " are supported with the %s resource", what);
    }
}

void pod_check_resource_ref(const struct check *ref, bool in_volume)
{
    struct kvs_view resource = pod_text(ref->object, "resource");

    if (in_volume && pod_text(ref->object, "containerName").len == 0) {
        check_need(ref, "containerName", "");
    } else if (check_required(ref, "resource") &&
               !view_starts_with(resource, "limits.hugepages-") &&
               !view_starts_with(resource, "requests.hugepages-")) {
        check_one_of(ref, "resource", amounts, ARRAY_LEN(amounts));
    }
    check_divisor(ref, resource);
}

/* --- files of volumes ------------------------------------------------------------------------- */

/* Errors name the volume, not the file. */
void pod_check_downward_file(const struct check *file, const struct kube_path *source)
{
    struct check at = *file;
    struct kube_path field_path;
    struct kube_path resource_path;
    struct check field;
    struct check resource;

    at.path = source;
    (void)check_required(&at, "path");
    pod_check_volume_path(&at, "path");
    check_enter(&at, "fieldRef", &field_path, &field);
    check_enter(&at, "resourceFieldRef", &resource_path, &resource);
    if (yyjson_mut_is_obj(field.object)) {
        pod_check_field_ref(&field, true);
        if (yyjson_mut_is_obj(resource.object)) {
            pod_say_here(&at, kube_bad_string(view_str("resource")),
                         "fieldRef and resourceFieldRef can not be specified simultaneously");
        }
    } else if (yyjson_mut_is_obj(resource.object)) {
        pod_check_resource_ref(&resource, true);
    } else {
        kube_errors_required(at.errors, source, "one of fieldRef and resourceFieldRef is required");
    }
    pod_check_mode(&at, "mode");
}
