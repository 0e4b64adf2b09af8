#include "kube/object/kinds/storage/migration.h"

#include "kube/object/kinds/texts.h"
#include "kube/object/meta/condition.h"

static void check_part(const struct check *resource, const char *name, kube_name_fn grammar)
{
    struct kvs_view text = kube_json_get_str(resource->object, name);
    struct kube_name_messages messages;
    struct kube_path path;
    struct check part;

    if (text.len > 0 && !grammar(text, &messages)) {
        check_enter(resource, name, &path, &part);
        check_say_joined(&part, text, &messages, ",");
    }
}

void migration_validate(const struct kube_change *change,
                        yyjson_mut_val *object,
                        struct kube_errors *errors)
{
    const struct check root = {.change = change, .errors = errors, .object = object};
    struct kube_path paths[2];
    struct check spec;
    struct check resource;

    check_enter(&root, "spec", &paths[0], &spec);
    check_enter(&spec, "resource", &paths[1], &resource);
    if (kube_json_get_str(resource.object, "resource").len == 0) {
        check_need(&resource, "resource", "resource is required to be set");
    }
    check_part(&resource, "resource", kube_name_dns1035_label);
    check_part(&resource, "group", kube_name_dns1123_subdomain);
    if (change->old != NULL) {
        check_immutable(&root, change->old, "spec");
    }
}

static void refuse_conditions(const struct check *status, const char *why)
{
    yyjson_mut_val *conditions = kube_json_get(status->object, "conditions");
    BUF(text);

    if (conditions == NULL || kube_json_write(&text, conditions) != 0) {
        buf_append_str(&text, "null");
    }
    check_say(status, "conditions", kube_bad_text(buf_view(&text)), why);
}

void migration_check_status(const struct check *status, yyjson_mut_val *object)
{
    struct kvs_view version = check_text_of(kube_json_get(status->object, "resourceVersion"));
    struct kvs_view before = kube_json_get_str(status->old, "resourceVersion");
    bool has_succeeded = kube_condition_is_true(object, "Succeeded");
    bool has_failed = kube_condition_is_true(object, "Failed");

    if (view_starts_with(version, "0") || view_trim(version, "0123456789").len > 0) {
        BUF(why);

        buf_printf(&why, "resource version is not well formed: %.*s%c", PRINT_VIEW(version), 0);
        check_say(status, "resourceVersion", kube_bad_string(version),
                  why.failed ? "" : (const char *)why.data);
    }
    check_each(status, "conditions", check_standard_condition, NULL);
    if (before.len > 0 && !view_equal(before, version)) {
        check_say(status, "resourceVersion", kube_bad_string(version), CHECK_IMMUTABLE);
    }
    if (has_succeeded && has_failed) {
        refuse_conditions(status,
                          "Both success and failed conditions cannot be true at the same time");
    }
    if (!has_succeeded && kube_condition_is_true(status->change->old, "Succeeded")) {
        refuse_conditions(status, "Success condition cannot be set to false once it is true");
    }
    if (!has_failed && kube_condition_is_true(status->change->old, "Failed")) {
        refuse_conditions(status, "Failed condition cannot be set to false once it is true");
    }
}
