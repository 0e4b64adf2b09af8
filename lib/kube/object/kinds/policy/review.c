#include "kube/object/kinds/policy/review.h"

#include <stdio.h>

#include "kube/object/kinds/pods/pod_int.h"
#include "kube/object/kinds/texts.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/select/field_selector.h"
#include "kube/object/select/label_selector.h"

static const char *const selectors[] = {"fieldSelector", "labelSelector"};

static bool takes_values(yyjson_mut_val *requirement)
{
    return kube_json_is(requirement, "operator", "In") ||
           kube_json_is(requirement, "operator", "NotIn");
}

static bool takes_none(yyjson_mut_val *requirement)
{
    return kube_json_is(requirement, "operator", "Exists") ||
           kube_json_is(requirement, "operator", "DoesNotExist");
}

/* --- validation ------------------------------------------------------------------------------- */

static void check_label_value(const struct check *value, void *ctx)
{
    struct kube_name_messages messages;

    (void)ctx;
    if (!kube_name_label_value(kube_json_str(value->object), &messages)) {
        kube_errors_names(value->errors, value->path, kube_json_str(value->object), &messages);
    }
}

/* An unknown operator is valid: the client may be newer. */
static void check_requirement(const struct check *requirement, void *is_label)
{
    bool has_values = yyjson_mut_arr_size(kube_json_get(requirement->object, "values")) > 0;

    if (takes_values(requirement->object) && !has_values) {
        check_need(requirement, "values", "must be specified when `operator` is 'In' or 'NotIn'");
    } else if (takes_none(requirement->object) && has_values) {
        check_forbid(requirement, "values",
                     "may not be specified when `operator` is 'Exists' or 'DoesNotExist'");
    }
    if (*(bool *)is_label) {
        check_key(requirement, "key");
        check_each(requirement, "values", check_label_value, NULL);
    } else if (pod_text(requirement->object, "key").len == 0) {
        check_need(requirement, "key", "must be specified");
    }
}

static void check_selectors(const struct check *attributes)
{
    for (size_t i = 0; i < ARRAY_LEN(selectors); i++) {
        bool is_label = i == 1;
        struct kube_path path;
        struct check selector;
        struct kvs_view raw;
        bool has_list;
        char why[128];

        check_enter(attributes, selectors[i], &path, &selector);
        raw = pod_text(selector.object, "rawSelector");
        has_list = yyjson_mut_arr_size(kube_json_get(selector.object, "requirements")) > 0;
        if (raw.len > 0 && has_list) {
            check_say(&selector, "rawSelector", kube_bad_string(raw),
                      "may not specified at the same time as requirements");
        } else if (yyjson_mut_is_obj(selector.object) && raw.len == 0 && !has_list) {
            (void)snprintf(why, sizeof why,
                           "when spec.resourceAttributes.%s is specified, requirements or "
                           "rawSelector is required",
                           selectors[i]);
            check_need(&selector, "requirements", why);
        }
        check_each(&selector, "requirements", check_requirement, &is_label);
    }
}

static void check_metadata(const struct check *review, bool is_local)
{
    JSON_EACH_KEY(key, kube_json_get(review->object, "metadata")) {
        if (!yyjson_mut_equals_str(key, "managedFields") &&
            !yyjson_mut_equals_str(key, "namespace") &&
            kube_json_is_set(yyjson_mut_obj_iter_get_val(key))) {
            check_say(review, "metadata", kube_bad_omitted(),
                      is_local ? "must be empty except for namespace" : "must be empty");
            return;
        }
    }
}

void kube_review_validate(const struct kube_change *change,
                          enum kube_review_kind kind,
                          yyjson_mut_val *review,
                          struct kube_errors *errors)
{
    const struct check root = {.change = change, .errors = errors, .object = review};
    struct kube_path paths[2];
    struct check spec;
    struct check resource;
    bool has_path;

    check_enter(&root, "spec", &paths[0], &spec);
    check_enter(&spec, "resourceAttributes", &paths[1], &resource);
    has_path = yyjson_mut_is_obj(kube_json_get(spec.object, "nonResourceAttributes"));
    if (has_path && yyjson_mut_is_obj(resource.object)) {
        check_say(&spec, "nonResourceAttributes", kube_bad_omitted(),
                  "cannot be specified in combination with resourceAttributes");
    } else if (!has_path && !yyjson_mut_is_obj(resource.object)) {
        check_say(&spec, "resourceAttributes", kube_bad_omitted(),
                  "exactly one of nonResourceAttributes or resourceAttributes must be specified");
    }
    if (kind != KUBE_REVIEW_SELF && pod_text(spec.object, "user").len == 0 &&
        yyjson_mut_arr_size(kube_json_get(spec.object, "groups")) == 0) {
        check_say(&spec, "user", kube_bad_string(view_str("")),
                  "at least one of user or group must be specified");
    }
    check_selectors(&resource);
    check_metadata(&root, kind == KUBE_REVIEW_LOCAL);
    if (kind == KUBE_REVIEW_LOCAL && yyjson_mut_is_obj(resource.object) &&
        !view_equal(pod_text(resource.object, "namespace"), kube_meta_text(review, "namespace"))) {
        check_say(&resource, "namespace", kube_bad_string(pod_text(resource.object, "namespace")),
                  "must match metadata.namespace");
    }
    if (kind == KUBE_REVIEW_LOCAL && has_path) {
        check_say(&spec, "nonResourceAttributes", kube_bad_omitted(),
                  "disallowed on this kind of request");
    }
}

/* --- selectors -------------------------------------------------------------------------------- */

static void append_escaped(struct buf *out, struct kvs_view text)
{
    const uint8_t *at = text.data;

    for (size_t i = 0; i < text.len; i++) {
        if (at[i] == '\\' || at[i] == ',' || at[i] == '=') {
            buf_append_u8(out, '\\');
        }
        buf_append_u8(out, at[i]);
    }
}

/* False if a field selector cannot express it. */
static bool append_field(struct buf *out, yyjson_mut_val *requirement)
{
    yyjson_mut_val *values = kube_json_get(requirement, "values");

    if (!takes_values(requirement) || yyjson_mut_arr_size(values) != 1) {
        return false;
    }
    buf_append_str(out, out->len > 0 ? "," : "");
    append_escaped(out, pod_text(requirement, "key"));
    buf_append_str(out, kube_json_is(requirement, "operator", "In") ? "=" : "!=");
    append_escaped(out, kube_json_str(yyjson_mut_arr_get_first(values)));
    return true;
}

/* False for an unknown operator. Valid keys and values need no escapes. */
static bool append_label(struct buf *out, yyjson_mut_val *requirement)
{
    const char *gap = kube_json_is(requirement, "operator", "In") ? " in (" : " notin (";

    if (!takes_values(requirement) && !takes_none(requirement)) {
        return false;
    }
    buf_append_str(out, out->len > 0 ? "," : "");
    buf_append_str(out, kube_json_is(requirement, "operator", "DoesNotExist") ? "!" : "");
    buf_append_view(out, pod_text(requirement, "key"));
    JSON_EACH(value, kube_json_get(requirement, "values")) {
        buf_append_str(out, gap);
        buf_append_view(out, kube_json_str(value));
        gap = ",";
    }
    buf_append_str(out, takes_values(requirement) ? ")" : "");
    return true;
}

static bool read_raw(struct kvs_view raw, bool is_label, struct buf *out)
{
    struct kube_field_selector field;
    struct kube_label_selector label;
    int err = is_label ? kube_label_selector_parse(raw, &label, NULL)
                       : kube_field_selector_parse(raw, &field, NULL);

    out->failed = out->failed || err == KVS_E_NOMEM;
    if (err == 0 && is_label) {
        kube_label_selector_fini(&label);
    } else if (err == 0) {
        kube_field_selector_fini(&field);
    }
    if (err == 0) {
        buf_append_view(out, raw);
    }
    return err == 0;
}

void kube_review_selectors(yyjson_mut_val *attributes,
                           struct buf *fields,
                           struct buf *labels,
                           struct buf *ignored)
{
    for (size_t i = 0; i < ARRAY_LEN(selectors); i++) {
        yyjson_mut_val *selector = kube_json_get(attributes, selectors[i]);
        yyjson_mut_val *list = kube_json_get(selector, "requirements");
        struct kvs_view raw = pod_text(selector, "rawSelector");
        bool is_label = i == 1;
        size_t n_read = 0;

        JSON_EACH(item, list) {
            n_read += is_label ? append_label(labels, item) : append_field(fields, item);
        }
        if (n_read < yyjson_mut_arr_size(list) ||
            (raw.len > 0 && !read_raw(raw, is_label, is_label ? labels : fields))) {
            buf_printf(ignored, "%sspec.resourceAttributes.%s %signored due to parse error",
                       ignored->len > 0 ? "; " : "", selectors[i], n_read > 0 ? "partially " : "");
        }
    }
}
