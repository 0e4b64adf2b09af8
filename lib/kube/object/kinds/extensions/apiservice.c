/* APIServices: which server serves a version of an API group. */
#include <stdio.h>

#include "kube/object/kinds/check.h"
#include "kube/object/meta/condition.h"
#include "kube/object/text/quote.h"

void api_service_default(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *service = kube_json_get(kube_json_get(object, "spec"), "service");

    if (yyjson_mut_is_obj(service)) {
        edit_default_int(e, service, "port", 443);
    }
}

/* A local APIService is available at once. */
void api_service_prepare_create(struct kube_edit *e, yyjson_mut_val *object)
{
    const struct kube_condition available = {
        .type = "Available",
        .status = "True",
        .reason = "Local",
        .message = VIEW_LITERAL("Local APIServices are always available")};
    struct kvs_view now = kube_json_get_str(kube_json_get(object, "metadata"), "creationTimestamp");

    if (!kube_json_is_set(kube_json_get(kube_json_get(object, "spec"), "service")) &&
        kube_condition_set(e->doc, object, &available, now) != 0) {
        e->failed = true;
    }
}

static void service_check_name(const struct check *root, const struct check *spec)
{
    struct kvs_view group = kube_json_get_str(spec->object, "group");
    struct kvs_view version = kube_json_get_str(spec->object, "version");
    struct kvs_view name = kube_json_get_str(kube_json_get(root->object, "metadata"), "name");
    struct kvs_view prefix =
        kube_json_get_str(kube_json_get(root->object, "metadata"), "generateName");
    struct kube_path path;
    struct check metadata;
    BUF(wanted);
    BUF(why);

    buf_append_view(&wanted, version);
    buf_append_str(&wanted, ".");
    buf_append_view(&wanted, group);
    if (prefix.len > 0 || (name.len > 0 && !view_equal(name, buf_view(&wanted)))) {
        buf_append_str(&why, "must be `spec.version+\".\"+spec.group`: ");
        kube_quote(&why, buf_view(&wanted));
        buf_append_u8(&why, 0);
        check_enter(root, "metadata", &path, &metadata);
        check_say(&metadata, prefix.len > 0 ? "generateName" : "name",
                  kube_bad_string(prefix.len > 0 ? prefix : name),
                  why.failed ? "" : (const char *)why.data);
    }
}

static void service_check_priority(const struct check *spec, const char *name, int64_t max)
{
    int64_t value = kube_json_get_int(spec->object, name, 0);
    char why[64];

    if (value <= 0 || value > max) {
        (void)snprintf(why, sizeof why, "must be positive and less than %lld", (long long)max);
        check_say(spec, name, kube_bad_int(value), why);
    }
}

/* A local APIService has no connection settings. */
static void service_check_local(const struct check *spec)
{
    struct kvs_view bundle = kube_json_get_str(spec->object, "caBundle");
    char size[32];

    if (bundle.len > 0) {
        (void)snprintf(size, sizeof size, "%zu bytes", bundle.len / 4 * 3);
        check_say(spec, "caBundle", kube_bad_string(view_str(size)),
                  "local APIServices may not have a caBundle");
    }
    if (kube_json_get_bool(spec->object, "insecureSkipTLSVerify")) {
        check_say(spec, "insecureSkipTLSVerify", kube_bad_bool(true),
                  "local APIServices may not have insecureSkipTLSVerify");
    }
}

static void service_check_remote(const struct check *spec)
{
    struct kube_path path;
    struct check service;

    check_enter(spec, "service", &path, &service);
    (void)check_required(&service, "namespace");
    (void)check_required(&service, "name");
    check_port(&service, "port");
    if (kube_json_get_bool(spec->object, "insecureSkipTLSVerify") &&
        kube_json_get_str(spec->object, "caBundle").len > 0) {
        check_say(spec, "insecureSkipTLSVerify", kube_bad_bool(true),
                  "may not be true if caBundle is present");
    }
}

void api_service_validate(const struct kube_change *change,
                          yyjson_mut_val *object,
                          struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};
    struct kube_path path;
    struct check spec;

    check_enter(&root, "spec", &path, &spec);
    service_check_name(&root, &spec);
    if (kube_json_get_str(spec.object, "group").len == 0 &&
        !kube_json_is(spec.object, "version", "v1")) {
        check_need(&spec, "group", "only v1 may have an empty group and it better be legacy kube");
    }
    check_name(&spec, "group", kube_name_dns1123_subdomain);
    check_text(&spec, "version", kube_json_get_str(spec.object, "version"),
               kube_name_dns1035_label);
    service_check_priority(&spec, "groupPriorityMinimum", 20000);
    service_check_priority(&spec, "versionPriority", 1000);
    if (kube_json_is_set(kube_json_get(spec.object, "service"))) {
        service_check_remote(&spec);
    } else {
        service_check_local(&spec);
    }
}
