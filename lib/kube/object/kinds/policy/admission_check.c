/* Validation of the rules by which admission webhooks and policies match requests. */
#include "base/among.h"
#include "base/view.h"
#include "kube/object/kinds/policy/admission.h"

#include <string.h>

#include "kube/object/kinds/texts.h"
#include "kube/object/select/label_selector.h"

/* --- resources of a rule ---------------------------------------------------------------------- */

/* What has been seen of a list of resources so far. */
struct resources {
    struct kube_keymap whole;   /* resources with any subresource */
    struct kube_keymap part_of; /* subresources of any resource */
    bool everything;
    bool all_resources;
    bool plain; /* the last one without a subresource is not a wildcard */
};

static void say_covered(const struct check *item, struct kvs_view resource, struct kvs_view sub)
{
    struct kvs_view text = check_text_of(item->object);
    BUF(why);

    buf_append_str(&why, "if '");
    buf_append_view(&why, resource);
    buf_append_u8(&why, '/');
    buf_append_view(&why, sub);
    buf_append_str(&why, "' is present, must not specify ");
    buf_append_view(&why, text);
    buf_append_u8(&why, '\0');
    if (why.failed) {
        item->errors->failed = true;
    } else {
        kube_errors_invalid(item->errors, item->path, kube_bad_string(text),
                            (const char *)why.data);
    }
}

static void note(const struct check *item, struct kube_keymap *map, struct kvs_view key)
{
    void *before = NULL;

    if (kube_keymap_put(map, key, item->object, &before) != 0) {
        item->errors->failed = true;
    }
}

static void check_resource(const struct check *item, void *ctx)
{
    struct resources *seen = ctx;
    struct kvs_view text = check_text_of(item->object);
    const char *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);
    struct kvs_view resource;
    struct kvs_view sub;

    if (text.len == 0) {
        kube_errors_required(item->errors, item->path, "");
        return;
    }
    seen->everything = seen->everything || view_equal_str(text, "*/*");
    seen->all_resources = seen->all_resources || view_equal_str(text, "*");
    if (slash == NULL) {
        seen->plain = !view_equal_str(text, "*");
        return;
    }
    resource = view_make(text.data, (size_t)(slash - (const char *)text.data));
    sub = view_make(slash + 1, text.len - resource.len - 1);
    if (kube_keymap_get(&seen->whole, resource) != NULL) {
        say_covered(item, resource, view_str("*"));
    }
    if (kube_keymap_get(&seen->part_of, sub) != NULL) {
        say_covered(item, view_str("*"), sub);
    }
    if (view_equal_str(sub, "*")) {
        note(item, &seen->whole, resource);
    }
    if (view_equal_str(resource, "*")) {
        note(item, &seen->part_of, sub);
    }
}

static void check_resources(const struct check *rule)
{
    static const char name[] = "resources";
    size_t n = yyjson_mut_arr_size(kube_json_get(rule->object, name));
    struct resources seen = {0};

    if (n == 0) {
        check_need(rule, name, "");
    }
    kube_keymap_init(&seen.whole);
    kube_keymap_init(&seen.part_of);
    check_each(rule, name, check_resource, &seen);
    kube_keymap_fini(&seen.whole);
    kube_keymap_fini(&seen.part_of);
    if (n > 1 && seen.everything) {
        check_say_list(rule, name, "string",
                       "if '*/*' is present, must not specify other resources");
    }
    if (seen.all_resources && seen.plain) {
        check_say_list(rule, name, "string",
                       "if '*' is present, must not specify other resources without subresources");
    }
}

/* --- rules ------------------------------------------------------------------------------------ */

static const char *const operations[] = {"*", "CONNECT", "CREATE", "DELETE", "UPDATE"};

static void check_operation(const struct check *item, void *ctx)
{
    struct kvs_view text = check_text_of(item->object);

    (void)ctx;
    if (!view_is_among(text, operations, ARRAY_LEN(operations))) {
        kube_errors_not_supported(item->errors, item->path, kube_bad_string(text), operations,
                                  ARRAY_LEN(operations));
    }
}

static void check_version(const struct check *item, void *ctx)
{
    (void)ctx;
    if (check_text_of(item->object).len == 0) {
        kube_errors_required(item->errors, item->path, "");
    }
}

/* A list that must not be empty, and in which "*" stands alone. */
static void
check_wildcard_list(const struct check *rule, const char *name, const char *type, const char *why)
{
    yyjson_mut_val *list = kube_json_get(rule->object, name);

    if (yyjson_mut_arr_size(list) == 0) {
        check_need(rule, name, "");
    } else if (yyjson_mut_arr_size(list) > 1 && check_list_has(list, "*")) {
        check_say_list(rule, name, type, why);
    }
}

void check_admission_rule(const struct check *rule, void *ctx)
{
    static const char *const scopes[] = {"*", "Cluster", "Namespaced"};

    check_wildcard_list(rule, "operations", "admissionregistration.OperationType",
                        "if '*' is present, must not specify other operations");
    check_each(rule, "operations", check_operation, ctx);
    check_wildcard_list(rule, "apiGroups", "string",
                        "if '*' is present, must not specify other API groups");
    check_wildcard_list(rule, "apiVersions", "string",
                        "if '*' is present, must not specify other API versions");
    check_each(rule, "apiVersions", check_version, ctx);
    check_resources(rule);
    check_choice(rule, "scope", scopes, ARRAY_LEN(scopes));
}

/* --- conditions and selectors ----------------------------------------------------------------- */

static void check_match_condition(const struct check *condition, void *ctx)
{
    struct kube_path path = kube_path_child(condition->path, "name");
    struct kvs_view name = kube_json_get_str(condition->object, "name");

    (void)ctx;
    if (view_trim_space(kube_json_get_str(condition->object, "expression")).len == 0) {
        check_need(condition, "expression", "");
    }
    check_filled(condition, "name", "", kube_name_qualified);
    if (name.len > 0 && check_seen(condition, "name")) {
        kube_errors_duplicate(condition->errors, &path, kube_bad_string(name));
    }
}

void check_match_conditions(const struct check *c)
{
    enum { CONDITIONS_MAX = 64 };
    static const char name[] = "matchConditions";
    size_t n = yyjson_mut_arr_size(kube_json_get(c->object, name));
    struct kube_path path = kube_path_child(c->path, name);

    if (n > CONDITIONS_MAX) {
        kube_errors_too_many(c->errors, &path, (int)n, CONDITIONS_MAX);
    }
    check_each(c, name, check_match_condition, NULL);
}

void check_selector(const struct check *c, const char *name, bool any_values)
{
    struct kube_path path = kube_path_child(c->path, name);

    kube_label_selector_validate(kube_json_get(c->object, name), any_values, &path, c->errors);
}
