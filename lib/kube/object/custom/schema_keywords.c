/* Checks of single schema keywords: unsupported ones, and those that require another. */
#include <string.h>

#include "base/view.h"
#include "kube/object/custom/definition_int.h"
#include "kube/object/custom/schema_check.h"

#define LIST_TYPE "x-kubernetes-list-type"
#define LIST_KEYS "x-kubernetes-list-map-keys"
#define MAP_TYPE  "x-kubernetes-map-type"

struct keywords {
    struct kube_errors *errors;
    const char *no_defaults; /* why defaults are forbidden; NULL: allowed */
    bool in_metadata;        /* below metadata, apiVersion or kind of a resource */
};

static void
forbid(const struct keywords *k, const struct kube_path *path, const char *name, const char *why)
{
    kube_schema_refuse(k->errors, KUBE_ERROR_FORBIDDEN, path, name, kube_bad_omitted(), why);
}

static void
require(const struct keywords *k, const struct kube_path *path, const char *name, const char *why)
{
    kube_schema_refuse(k->errors, KUBE_ERROR_REQUIRED, path, name, kube_bad_omitted(), why);
}

static void refuse(const struct keywords *k,
                   const struct kube_path *path,
                   const char *name,
                   struct kvs_view value,
                   const char *why)
{
    kube_schema_refuse(k->errors, KUBE_ERROR_INVALID, path, name,
                       kube_bad_string(value.len > 0 ? value : VIEW_LITERAL("")), why);
}

/* ---- what is not supported ---- */

static void
check_type_name(const struct keywords *k, yyjson_mut_val *schema, const struct kube_path *path)
{
    static const char *const types[] = {"array",  "boolean", "integer",
                                        "number", "object",  "string"};
    struct kube_path at = kube_path_child(path, "type");
    struct kvs_view type = kube_json_get_str(schema, "type");

    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        if (type.len == 0 || view_equal_str(type, types[i])) {
            return;
        }
    }
    /* No default has an unknown type, but Kubernetes lets a format stand in for a string's. */
    if (kube_json_is_set(kube_json_get(schema, "default")) &&
        (kube_json_get_str(schema, "format").len == 0 ||
         !yyjson_mut_is_str(kube_json_get(schema, "default")))) {
        kube_schema_refuse(k->errors, KUBE_ERROR_TYPE_INVALID, path, "default", kube_bad_omitted(),
                           "must be of the schema's type");
    }
    kube_errors_not_supported(k->errors, &at, kube_bad_string(type), types, ARRAY_LEN(types));
}

static void
check_default(const struct keywords *k, yyjson_mut_val *schema, const struct kube_path *path)
{
    BUF(why);

    if (k->no_defaults == NULL || !kube_json_is_set(kube_json_get(schema, "default"))) {
        return;
    }
    buf_printf(&why, "must not be set %s", k->no_defaults);
    buf_append_u8(&why, 0);
    if (why.failed) {
        k->errors->failed = true;
    } else {
        forbid(k, path, "default", (const char *)why.data);
    }
}

static void
check_supported(const struct keywords *k, yyjson_mut_val *schema, const struct kube_path *path)
{
    static const struct {
        const char *name;
        const char *why;
    } keywords[] = {
        {"id", "id is not supported"},
        {"additionalItems", "additionalItems is not supported"},
        {"patternProperties", "patternProperties is not supported"},
        {"definitions", "definitions is not supported"},
        {"dependencies", "dependencies is not supported"},
        {"$ref", "$ref is not supported"},
    };

    check_type_name(k, schema, path);
    check_default(k, schema, path);
    for (size_t i = 0; i < ARRAY_LEN(keywords); i++) {
        if (kube_json_is_set(kube_json_get(schema, keywords[i].name))) {
            forbid(k, path, keywords[i].name, keywords[i].why);
        }
    }
    if (kube_json_is(schema, "type", "null")) {
        forbid(k, path, "type", "type cannot be set to null, use nullable as an alternative");
    }
    if (yyjson_mut_is_arr(kube_json_get(schema, "items"))) {
        forbid(k, path, "items", "items must be a schema object and not an array");
    }
    if (k->in_metadata && kube_json_get_bool(schema, "x-kubernetes-embedded-resource")) {
        forbid(k, path, "x-kubernetes-embedded-resource",
               "must not be used inside of resource meta");
    }
    if (kube_json_get_bool(schema, "uniqueItems")) {
        forbid(k, path, "uniqueItems",
               "uniqueItems cannot be set to true since the runtime complexity becomes quadratic");
    }
}

/* ---- types of maps and lists ---- */

/* The keyword needs a certain type; `why` is the message. */
static void need_type(const struct keywords *k,
                      yyjson_mut_val *schema,
                      const struct kube_path *path,
                      const char *why)
{
    struct kvs_view type = kube_json_get_str(schema, "type");

    if (type.len == 0) {
        require(k, path, "type", why);
    } else {
        refuse(k, path, "type", type, why);
    }
}

static void
check_map_type(const struct keywords *k, yyjson_mut_val *schema, const struct kube_path *path)
{
    static const char *const types[] = {"atomic", "granular"};
    yyjson_mut_val *type = kube_json_get(schema, MAP_TYPE);
    struct kube_path at = kube_path_child(path, MAP_TYPE);

    if (!kube_json_is_set(type)) {
        return;
    }
    if (!kube_json_is(schema, "type", "object")) {
        need_type(k, schema, path, "must be object if x-kubernetes-map-type is specified");
    }
    if (!view_equal_str(kube_json_str(type), types[0]) &&
        !view_equal_str(kube_json_str(type), types[1])) {
        kube_errors_not_supported(k->errors, &at,
                                  kube_bad_string(kube_schema_text(schema, MAP_TYPE)), types,
                                  ARRAY_LEN(types));
    }
}

/* Items of a set are compared as a whole. */
static void
check_set_items(const struct keywords *k, yyjson_mut_val *items, const struct kube_path *path)
{
    static const char why[] = "must be atomic as item of a list with x-kubernetes-list-type=set";
    struct kube_path at = kube_path_child(path, "items");
    struct kvs_view list_type = kube_json_get_str(items, LIST_TYPE);

    if (kube_json_is(items, "type", "array") && kube_json_is_set(kube_json_get(items, LIST_TYPE)) &&
        !view_equal_str(list_type, "atomic")) {
        refuse(k, &at, LIST_TYPE, list_type, why);
    } else if (kube_json_is(items, "type", "object") && !kube_json_is(items, MAP_TYPE, "atomic")) {
        kube_schema_refuse(k->errors, KUBE_ERROR_INVALID, &at, MAP_TYPE,
                           list_type.len > 0 ? kube_bad_string(list_type) : kube_bad_null(), why);
    }
}

static void
check_list_type(const struct keywords *k, yyjson_mut_val *schema, const struct kube_path *path)
{
    static const char *const types[] = {"atomic", "set", "map"};
    static const char why[] = "must be map if x-kubernetes-list-map-keys is non-empty";
    yyjson_mut_val *type = kube_json_get(schema, LIST_TYPE);
    struct kvs_view text = kube_schema_text(schema, LIST_TYPE);
    struct kube_path at = kube_path_child(path, LIST_TYPE);
    bool is_set = kube_json_is_set(type);
    bool is_known = false;

    if (is_set && !kube_json_is(schema, "type", "array")) {
        need_type(k, schema, path, "must be array if x-kubernetes-list-type is specified");
    } else if (is_set && view_equal_str(text, "set")) {
        check_set_items(k, kube_json_get(schema, "items"), path);
    }
    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        is_known = is_known || view_equal_str(text, types[i]);
    }
    if (is_set && !is_known) {
        kube_errors_not_supported(k->errors, &at, kube_bad_string(text), types, ARRAY_LEN(types));
    }
    if (yyjson_mut_arr_size(kube_json_get(schema, LIST_KEYS)) > 0 && !view_equal_str(text, "map")) {
        if (is_set) {
            refuse(k, path, LIST_TYPE, text, why);
        } else {
            require(k, path, LIST_TYPE, why);
        }
    }
}

/* ---- keys of lists ---- */

static void refuse_keys(const struct keywords *k,
                        yyjson_mut_val *keys,
                        const struct kube_path *path,
                        const char *why)
{
    BUF(text);

    kube_definition_print_list(&text, keys);
    kube_schema_refuse(k->errors, KUBE_ERROR_INVALID, path, LIST_KEYS,
                       kube_bad_text(buf_view(&text)), why);
    k->errors->failed = k->errors->failed || text.failed;
}

static void check_keys(const struct keywords *k,
                       yyjson_mut_val *keys,
                       yyjson_mut_val *items,
                       const struct kube_path *path)
{
    yyjson_mut_val *properties = kube_json_get(items, "properties");
    struct kube_path items_path = kube_path_child(path, "items");
    struct kube_path in = kube_path_child(&items_path, "properties");

    JSON_EACH(key, keys) {
        struct kvs_view name = kube_json_str(key);
        yyjson_mut_val *property = kube_json_get_view(properties, name);
        struct kube_path at = kube_path_key(&in, name);

        if (property == NULL) {
            refuse_keys(k, keys, path, "entries must all be names of item properties");
        } else if (kube_json_is(property, "type", "array") ||
                   kube_json_is(property, "type", "object")) {
            refuse(k, &at, "type", VIEW_LITERAL("object"),
                   "must be a scalar type if parent array's x-kubernetes-list-type is map");
        }
        if (kube_definition_list_has(keys, name, key)) {
            refuse_keys(k, keys, path, "must not contain duplicate entries");
        }
    }
}

static void
check_map_list(const struct keywords *k, yyjson_mut_val *schema, const struct kube_path *path)
{
    yyjson_mut_val *keys = kube_json_get(schema, LIST_KEYS);
    yyjson_mut_val *items = kube_json_get(schema, "items");
    struct kube_path items_path = kube_path_child(path, "items");
    struct kube_path keys_path = kube_path_child(path, LIST_KEYS);

    if (!kube_json_is(schema, LIST_TYPE, "map")) {
        return;
    }
    if (yyjson_mut_arr_size(keys) == 0) {
        require(k, path, LIST_KEYS, "must not be empty if x-kubernetes-list-type is map");
    }
    if (items == NULL) {
        require(k, path, "items", "must have a schema if x-kubernetes-list-type is map");
    } else if (yyjson_mut_is_obj(items) && !kube_json_is(items, "type", "object")) {
        refuse(k, &items_path, "type", kube_json_get_str(items, "type"),
               "must be object if parent array's x-kubernetes-list-type is map");
    } else if (!kube_definition_is_long(k->errors, keys, &keys_path)) {
        check_keys(k, keys, items, path);
    }
}

/* An item without its keys cannot be identified. */
static void check_items_have_keys(const struct keywords *k,
                                  yyjson_mut_val *schema,
                                  const struct kube_path *path)
{
    static const char nullable[] =
        "this property is in x-kubernetes-list-map-keys, so it cannot be nullable";
    static const char missing[] =
        "this property is in x-kubernetes-list-map-keys, so it must have a "
        "default or be a required property";
    yyjson_mut_val *items = kube_json_get(schema, "items");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(schema, LIST_KEYS));
    struct kube_path items_path = kube_path_child(path, "items");
    struct kube_path in = kube_path_child(&items_path, "properties");
    bool is_map =
        kube_json_is(schema, LIST_TYPE, "map") &&
        yyjson_mut_arr_size(kube_json_get(schema, LIST_KEYS)) <= KUBE_DEFINITION_ITEMS_MAX;
    yyjson_mut_val *key;

    if (!is_map && !kube_json_is(schema, LIST_TYPE, "set")) {
        return;
    }
    if (kube_json_get_bool(items, "nullable")) {
        forbid(k, &items_path, "nullable",
               is_map ? "cannot be nullable when x-kubernetes-list-type is map"
                      : "cannot be nullable when x-kubernetes-list-type is set");
    }
    while (is_map && (key = yyjson_mut_arr_iter_next(&it)) != NULL) {
        struct kvs_view name = kube_json_str(key);
        yyjson_mut_val *property = kube_json_get_view(kube_json_get(items, "properties"), name);
        struct kube_path at = kube_path_key(&in, name);

        if (property != NULL && !kube_json_is_set(kube_json_get(property, "default")) &&
            !kube_definition_list_has(kube_json_get(items, "required"), name, NULL)) {
            require(k, &at, "default", missing);
        }
        if (kube_json_get_bool(property, "nullable")) {
            forbid(k, &at, "nullable", nullable);
        }
    }
}

/* ---- rules of x-kubernetes-validations, except their expressions ---- */

static bool has_line_break(struct kvs_view text)
{
    return text.len > 0 &&
           (memchr(text.data, '\n', text.len) != NULL || memchr(text.data, '\r', text.len) != NULL);
}

static void check_rule(const struct keywords *k, yyjson_mut_val *rule, const struct kube_path *path)
{
    static const char *const reasons[] = {"FieldValueDuplicate", "FieldValueForbidden",
                                          "FieldValueInvalid", "FieldValueRequired"};
    struct kvs_view message = kube_json_get_str(rule, "message");
    struct kvs_view expression = kube_json_get_str(rule, "messageExpression");
    struct kvs_view reason = kube_json_get_str(rule, "reason");
    struct kube_path at = kube_path_child(path, "reason");
    bool is_known = !kube_json_is_set(kube_json_get(rule, "reason"));

    if (view_trim_space(kube_json_get_str(rule, "rule")).len == 0) {
        require(k, path, "rule", "rule is not specified");
    } else if (message.len > 0 && view_trim_space(message).len == 0) {
        refuse(k, path, "message", message, "must be non-empty if specified");
    } else if (has_line_break(message)) {
        refuse(k, path, "message", message, "must not contain line breaks");
    } else if (has_line_break(kube_json_get_str(rule, "rule")) && message.len == 0) {
        require(k, path, "message", "message must be specified if rule contains line breaks");
    }
    if (expression.len > 0 && view_trim_space(expression).len == 0) {
        require(k, path, "messageExpression", "messageExpression must be non-empty if specified");
    }
    for (size_t i = 0; i < ARRAY_LEN(reasons); i++) {
        is_known = is_known || view_equal_str(reason, reasons[i]);
    }
    if (!is_known) {
        kube_errors_not_supported(k->errors, &at, kube_bad_string(reason), reasons,
                                  ARRAY_LEN(reasons));
    }
}

static void
check_rules(const struct keywords *k, yyjson_mut_val *schema, const struct kube_path *path)
{
    static const char name[] = "x-kubernetes-validations";
    struct kube_path in = kube_path_child(path, name);

    JSON_EACH(rule, kube_json_get(schema, name)) {
        struct kube_path at = kube_path_index(&in, JSON_INDEX(rule));

        check_rule(k, rule, &at);
    }
}

/* ---- all schemas ---- */

static void check_schema(const struct keywords *k,
                         yyjson_mut_val *schema,
                         bool is_root,
                         const struct kube_path *path);

static void
check_values(const struct keywords *k, yyjson_mut_val *schema, const struct kube_path *path)
{
    yyjson_mut_val *values = kube_json_get(schema, "additionalProperties");
    struct kube_path at = kube_path_child(path, "additionalProperties");
    struct keywords below = *k;

    if (values == NULL) {
        return;
    }
    if (yyjson_mut_obj_size(kube_json_get(schema, "properties")) > 0 &&
        !yyjson_mut_is_true(values)) {
        forbid(k, path, "additionalProperties",
               "additionalProperties and properties are mutual exclusive");
    }
    if (k->in_metadata) {
        below.no_defaults = "inside additionalProperties applying to object metadata";
    }
    if (yyjson_mut_is_obj(values)) {
        check_schema(&below, values, false, &at);
    }
}

static void check_properties(const struct keywords *k,
                             yyjson_mut_val *schema,
                             bool is_root,
                             const struct kube_path *path)
{
    static const struct {
        const char *name;
        const char *why;
    } meta[] = {{"metadata", "in top-level metadata"},
                {"kind", "in top-level kind"},
                {"apiVersion", "in top-level apiVersion"}};
    bool is_resource = is_root || kube_json_get_bool(schema, "x-kubernetes-embedded-resource");
    struct kube_path in = kube_path_child(path, "properties");

    JSON_EACH_KEY(key, kube_json_get(schema, "properties")) {
        struct kube_path at = kube_path_key(&in, kube_json_str(key));
        struct keywords below = *k;

        for (size_t i = 0; is_resource && i < ARRAY_LEN(meta); i++) {
            if (view_equal_str(kube_json_str(key), meta[i].name)) {
                below.in_metadata = true;
                below.no_defaults = is_root ? meta[i].why : below.no_defaults;
            }
        }
        check_schema(&below, yyjson_mut_obj_iter_get_val(key), false, &at);
    }
}

static void check_branch(void *ctx, yyjson_mut_val *schema, const struct kube_path *path)
{
    check_schema(ctx, schema, false, path);
}

static void check_schema(const struct keywords *k,
                         yyjson_mut_val *schema,
                         bool is_root,
                         const struct kube_path *path)
{
    static const char preserve[] = "x-kubernetes-preserve-unknown-fields";
    struct kube_path items = kube_path_child(path, "items");
    struct keywords same = *k;

    check_supported(k, schema, path);
    check_values(k, schema, path);
    check_properties(k, schema, is_root, path);
    kube_schema_each_branch(schema, path, check_branch, &same);
    if (yyjson_mut_is_obj(kube_json_get(schema, "items"))) {
        check_schema(k, kube_json_get(schema, "items"), false, &items);
    }
    if (yyjson_mut_is_false(kube_json_get(schema, preserve))) {
        kube_schema_refuse(k->errors, KUBE_ERROR_INVALID, path, preserve, kube_bad_bool(false),
                           "must be true or undefined");
    }
    check_map_type(k, schema, path);
    check_list_type(k, schema, path);
    check_map_list(k, schema, path);
    check_items_have_keys(k, schema, path);
    check_rules(k, schema, path);
}

void kube_schema_check_keywords(struct kube_errors *errors,
                                yyjson_mut_val *schema,
                                const struct kube_path *path)
{
    const struct keywords k = {.errors = errors};

    check_schema(&k, schema, true, path);
}
