/* Structural schemas, as defined in https://kubernetes.io/docs; the errors are upstream's. */
#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "kube/object/custom/schema_check.h"
#include "regex/regex.h"

enum level {
    LEVEL_ROOT,
    LEVEL_ITEM,
    LEVEL_FIELD,
};

/* ---- shared with the other checks ---- */

void kube_schema_refuse(struct kube_errors *errors,
                        enum kube_error_type type,
                        const struct kube_path *path,
                        const char *name,
                        struct kube_bad_value value,
                        const char *detail)
{
    struct kube_path at = kube_path_child(path, name);

    kube_errors_add(errors, type, &at, value, detail);
}

struct kvs_view kube_schema_text(yyjson_mut_val *schema, const char *name)
{
    struct kvs_view text = kube_json_get_str(schema, name);

    return text.len > 0 ? text : VIEW_LITERAL("");
}

void kube_schema_each_branch(yyjson_mut_val *schema,
                             const struct kube_path *path,
                             kube_schema_branch_fn *fn,
                             void *ctx)
{
    static const char *const lists[] = {"allOf", "oneOf", "anyOf"};
    struct kube_path not_path = kube_path_child(path, "not");
    yyjson_mut_val *not_this = kube_json_get(schema, "not");

    if (yyjson_mut_is_obj(not_this)) {
        fn(ctx, not_this, &not_path);
    }
    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        struct kube_path list = kube_path_child(path, lists[i]);

        JSON_EACH(branch, kube_json_get(schema, lists[i])) {
            struct kube_path at = kube_path_index(&list, JSON_INDEX(branch));

            fn(ctx, branch, &at);
        }
    }
}

static void note_unsupported(void *ctx, yyjson_mut_val *schema, const struct kube_path *path)
{
    bool *is_found = ctx;

    (void)path;
    *is_found = *is_found || kube_schema_has_unsupported(schema);
}

bool kube_schema_has_unsupported(yyjson_mut_val *schema)
{
    static const char *const names[] = {
        "id",           "$schema",         "$ref",       "patternProperties",
        "dependencies", "additionalItems", "definitions"};
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_json_get(schema, "properties"));
    yyjson_mut_val *items = kube_json_get(schema, "items");
    yyjson_mut_val *values = kube_json_get(schema, "additionalProperties");
    yyjson_mut_val *key;
    bool is_found =
        yyjson_mut_is_arr(items) ||
        yyjson_mut_is_false(kube_json_get(schema, "x-kubernetes-preserve-unknown-fields"));

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        is_found = is_found || kube_json_get(schema, names[i]) != NULL;
    }
    while (!is_found && (key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        is_found = kube_schema_has_unsupported(yyjson_mut_obj_iter_get_val(key));
    }
    is_found = is_found || (items != NULL && kube_schema_has_unsupported(items)) ||
               (values != NULL && kube_schema_has_unsupported(values));
    if (!is_found) {
        kube_schema_each_branch(schema, NULL, note_unsupported, &is_found);
    }
    return is_found;
}

static void
require(struct kube_errors *errors, const struct kube_path *path, const char *name, const char *why)
{
    kube_schema_refuse(errors, KUBE_ERROR_REQUIRED, path, name, kube_bad_omitted(), why);
}

static void
forbid(struct kube_errors *errors, const struct kube_path *path, const char *name, const char *why)
{
    kube_schema_refuse(errors, KUBE_ERROR_FORBIDDEN, path, name, kube_bad_omitted(), why);
}

static void refuse_type(struct kube_errors *errors,
                        const struct kube_path *path,
                        yyjson_mut_val *schema,
                        const char *why)
{
    kube_schema_refuse(errors, KUBE_ERROR_INVALID, path, "type",
                       kube_bad_string(kube_schema_text(schema, "type")), why);
}

/* ---- within allOf, anyOf, oneOf and not ---- */

static void
check_pattern(struct kube_errors *errors, yyjson_mut_val *schema, const struct kube_path *path)
{
    struct kvs_view pattern = kube_json_get_str(schema, "pattern");
    struct regex *regex = NULL;
    BUF(why);
    int err;

    if (pattern.len == 0) {
        return;
    }
    buf_append_str(&why, "must be a valid regular expression, but isn't: ");
    err = regex_new(pattern, &regex, &why);
    buf_append_u8(&why, 0);
    if (err == KVS_E_NOMEM || why.failed) {
        errors->failed = true;
    } else if (err != 0) {
        kube_schema_refuse(errors, KUBE_ERROR_INVALID, path, "pattern", kube_bad_string(pattern),
                           (const char *)why.data);
    }
    regex_free(regex);
}

/* {"type": "integer"} and {"type": "string"}, in this order: what int-or-string stands for. */
static bool is_int_or_string(yyjson_mut_val *any_of)
{
    static const char *const types[] = {"integer", "string"};

    for (size_t i = 0; i < ARRAY_LEN(types); i++) {
        yyjson_mut_val *schema = yyjson_mut_arr_get(any_of, i);

        if (yyjson_mut_obj_size(schema) != 1 || !kube_json_is(schema, "type", types[i])) {
            return false;
        }
    }
    return yyjson_mut_arr_size(any_of) == 2;
}

static void check_restriction(struct kube_errors *errors,
                              yyjson_mut_val *schema,
                              const struct kube_path *path,
                              bool may_have_types);

/* Checks the branches of a schema. With `may_be_either`, anyOf may list the types of
 * int-or-string. */
static void check_branches(struct kube_errors *errors,
                           yyjson_mut_val *schema,
                           const struct kube_path *path,
                           bool may_be_either)
{
    static const char *const lists[] = {"anyOf", "allOf", "oneOf"};
    struct kube_path not_path = kube_path_child(path, "not");

    for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
        yyjson_mut_val *list = kube_json_get(schema, lists[i]);
        struct kube_path in = kube_path_child(path, lists[i]);

        if (i == 0 && may_be_either && is_int_or_string(list)) {
            continue;
        }
        JSON_EACH(branch, list) {
            struct kube_path at = kube_path_index(&in, JSON_INDEX(branch));

            check_restriction(errors, branch, &at,
                              i == 1 && JSON_INDEX(branch) == 0 && may_be_either);
        }
    }
    if (kube_json_get(schema, "not") != NULL) {
        check_restriction(errors, kube_json_get(schema, "not"), &not_path, false);
    }
    check_pattern(errors, schema, path);
}

static void
check_forbidden(struct kube_errors *errors, yyjson_mut_val *schema, const struct kube_path *path)
{
    static const struct {
        const char *name;
        const char *why;
    } keywords[] = {
        {"type", "must be empty to be structural"},
        {"additionalProperties", "must be undefined to be structural"},
        {"default", "must be undefined to be structural"},
        {"title", "must be empty to be structural"},
        {"description", "must be empty to be structural"},
        {"nullable", "must be false to be structural"},
        {"x-kubernetes-preserve-unknown-fields", "must be false to be structural"},
        {"x-kubernetes-embedded-resource", "must be false to be structural"},
        {"x-kubernetes-int-or-string", "must be false to be structural"},
        {"x-kubernetes-list-map-keys", "must be empty to be structural"},
        {"x-kubernetes-list-type", "must be undefined to be structural"},
        {"x-kubernetes-map-type", "must be undefined to be structural"},
        {"x-kubernetes-validations", "must be empty to be structural"},
    };

    for (size_t i = 0; i < ARRAY_LEN(keywords); i++) {
        if (kube_json_get(schema, keywords[i].name) != NULL) {
            forbid(errors, path, keywords[i].name, keywords[i].why);
        }
    }
}

static void check_restriction(struct kube_errors *errors,
                              yyjson_mut_val *schema,
                              const struct kube_path *path,
                              bool may_be_either)
{
    yyjson_mut_val *properties = kube_json_get(schema, "properties");
    yyjson_mut_val *items = kube_json_get(schema, "items");
    struct kube_path in = kube_path_child(path, "properties");
    struct kube_path items_path = kube_path_child(path, "items");

    check_branches(errors, schema, path, may_be_either);
    if (items != NULL) {
        check_restriction(errors, items, &items_path, false);
    }
    JSON_EACH_KEY(key, properties) {
        struct kube_path at = kube_path_key(&in, kube_json_str(key));

        check_restriction(errors, yyjson_mut_obj_iter_get_val(key), &at, false);
    }
    check_forbidden(errors, schema, path);
    if (kube_json_get(properties, "metadata") != NULL) {
        struct kube_path at = kube_path_key(&in, VIEW_LITERAL("metadata"));

        kube_errors_forbidden(errors, &at, "must not be specified in a nested context");
    }
}

/* ---- restricted fields must be declared ---- */

struct completeness {
    struct kube_errors *errors;
    yyjson_mut_val *schema; /* outside of allOf and the like; NULL: there is none */
    const struct kube_path *path;
};

static void check_complete(void *ctx, yyjson_mut_val *restriction, const struct kube_path *path);

static void complete_below(const struct completeness *outer,
                           yyjson_mut_val *schema,
                           const struct kube_path *schema_path,
                           yyjson_mut_val *restriction,
                           const struct kube_path *path)
{
    struct completeness below = {outer->errors, schema, schema_path};
    BUF(why);

    if (schema != NULL) {
        check_complete(&below, restriction, path);
        return;
    }
    buf_append_str(&why, "because it is defined in ");
    kube_path_print(path, &why);
    buf_append_u8(&why, 0);
    if (why.failed) {
        outer->errors->failed = true;
    } else {
        kube_errors_required(outer->errors, schema_path, (const char *)why.data);
    }
}

static void check_complete(void *ctx, yyjson_mut_val *restriction, const struct kube_path *path)
{
    const struct completeness *c = ctx;
    yyjson_mut_val *properties = kube_json_get(c->schema, "properties");
    yyjson_mut_val *items = kube_json_get(restriction, "items");
    struct kube_path in[] = {kube_path_child(c->path, "properties"),
                             kube_path_child(path, "properties")};

    kube_schema_each_branch(restriction, path, check_complete, ctx);
    if (items != NULL) {
        struct kube_path at[] = {kube_path_child(c->path, "items"), kube_path_child(path, "items")};

        complete_below(c, kube_json_get(c->schema, "items"), &at[0], items, &at[1]);
    }
    JSON_EACH_KEY(key, kube_json_get(restriction, "properties")) {
        struct kvs_view name = kube_json_str(key);
        struct kube_path at[] = {kube_path_key(&in[0], name), kube_path_key(&in[1], name)};

        complete_below(c, kube_json_get_view(properties, name), &at[0],
                       yyjson_mut_obj_iter_get_val(key), &at[1]);
    }
}

/* ---- a schema outside of them ---- */

static void check_type(struct kube_errors *errors,
                       yyjson_mut_val *schema,
                       enum level level,
                       const struct kube_path *path)
{
    static const char *const missing[] = {
        [LEVEL_ROOT] = "must not be empty at the root",
        [LEVEL_ITEM] = "must not be empty for specified array items",
        [LEVEL_FIELD] = "must not be empty for specified object fields",
    };
    bool has_type = kube_schema_text(schema, "type").len > 0;

    if (kube_json_get_bool(schema, "x-kubernetes-embedded-resource") &&
        !kube_json_is(schema, "type", "object")) {
        static const char why[] = "must be object if x-kubernetes-embedded-resource is true";

        if (has_type) {
            refuse_type(errors, path, schema, why);
        } else {
            require(errors, path, "type", why);
        }
    } else if (!has_type && !kube_json_get_bool(schema, "x-kubernetes-int-or-string") &&
               !kube_json_get_bool(schema, "x-kubernetes-preserve-unknown-fields")) {
        require(errors, path, "type", missing[level]);
    }
    if (level == LEVEL_ROOT && has_type && !kube_json_is(schema, "type", "object")) {
        refuse_type(errors, path, schema, "must be object at the root");
    }
}

static void
check_extensions(struct kube_errors *errors, yyjson_mut_val *schema, const struct kube_path *path)
{
    static const char *const names[] = {"x-kubernetes-preserve-unknown-fields",
                                        "x-kubernetes-embedded-resource"};

    for (size_t i = 0;
         kube_json_get_bool(schema, "x-kubernetes-int-or-string") && i < ARRAY_LEN(names); i++) {
        if (kube_json_get_bool(schema, names[i])) {
            kube_schema_refuse(errors, KUBE_ERROR_INVALID, path, names[i], kube_bad_bool(true),
                               "must be false if x-kubernetes-int-or-string is true");
        }
    }
    if (!kube_json_get_bool(schema, "x-kubernetes-embedded-resource")) {
        return;
    }
    if (kube_json_get(schema, "additionalProperties") != NULL) {
        forbid(errors, path, "additionalProperties",
               "must not be used if x-kubernetes-embedded-resource is set");
    }
    if (!kube_json_get_bool(schema, "x-kubernetes-preserve-unknown-fields") &&
        yyjson_mut_obj_size(kube_json_get(schema, "properties")) == 0) {
        require(errors, path, "properties",
                "must not be empty if x-kubernetes-embedded-resource is true without "
                "x-kubernetes-preserve-unknown-fields");
    }
}

/* At the root, metadata may restrict only name and generateName. */
static bool is_plain_metadata(yyjson_mut_val *metadata)
{
    JSON_EACH_KEY(key, metadata) {
        struct kvs_view name = kube_json_str(key);

        if (!view_equal_str(name, "type") && !view_equal_str(name, "default") &&
            !view_equal_str(name, "properties")) {
            return false;
        }
    }
    JSON_EACH_KEY(key, kube_json_get(metadata, "properties")) {
        struct kvs_view name = kube_json_str(key);

        if (!view_equal_str(name, "name") && !view_equal_str(name, "generateName")) {
            return false;
        }
    }
    return true;
}

static void check_metadata(struct kube_errors *errors,
                           yyjson_mut_val *schema,
                           enum level level,
                           const struct kube_path *path)
{
    static const struct {
        const char *name;
        const char *type;
        const char *why;
    } members[] = {
        {"kind", "string", "must be string"},
        {"apiVersion", "string", "must be string"},
        {"metadata", "object", "must be object"},
    };
    yyjson_mut_val *properties = kube_json_get(schema, "properties");
    yyjson_mut_val *metadata = kube_json_get(properties, "metadata");
    struct kube_path in = kube_path_child(path, "properties");
    struct kube_path at = kube_path_key(&in, VIEW_LITERAL("metadata"));

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        yyjson_mut_val *member = kube_json_get(properties, members[i].name);
        struct kube_path member_path = kube_path_key(&in, view_str(members[i].name));

        if (member != NULL && !kube_json_is(member, "type", members[i].type)) {
            refuse_type(errors, &member_path, member, members[i].why);
        }
    }
    if (level == LEVEL_ROOT && metadata != NULL && !is_plain_metadata(metadata)) {
        kube_errors_forbidden(errors, &at,
                              "must not specify anything other than name and generateName, but "
                              "metadata is implicitly specified");
    }
}

static void check_level(struct kube_errors *errors,
                        yyjson_mut_val *schema,
                        enum level level,
                        const struct kube_path *path)
{
    yyjson_mut_val *items = kube_json_get(schema, "items");
    yyjson_mut_val *values = kube_json_get(schema, "additionalProperties");
    struct kube_path in = kube_path_child(path, "properties");
    struct kube_path items_path = kube_path_child(path, "items");
    struct kube_path values_path = kube_path_child(path, "additionalProperties");

    if (items != NULL) {
        check_level(errors, items, LEVEL_ITEM, &items_path);
    } else if (kube_json_is(schema, "type", "array")) {
        require(errors, path, "items", "must be specified");
    }
    JSON_EACH_KEY(key, kube_json_get(schema, "properties")) {
        struct kube_path at = kube_path_key(&in, kube_json_str(key));

        check_level(errors, yyjson_mut_obj_iter_get_val(key), LEVEL_FIELD, &at);
    }
    if (values != NULL && level == LEVEL_ROOT) {
        forbid(errors, path, "additionalProperties", "must not be used at the root");
    }
    if (yyjson_mut_is_obj(values)) {
        check_level(errors, values, LEVEL_FIELD, &values_path);
    }
    check_branches(errors, schema, path, true);
    check_type(errors, schema, level, path);
    check_extensions(errors, schema, path);
    if (level == LEVEL_ROOT || kube_json_get_bool(schema, "x-kubernetes-embedded-resource")) {
        check_metadata(errors, schema, level, path);
    }
}

/* Checks that a schema's branches restrict only fields that the schema declares. */
static void
check_all_complete(struct kube_errors *errors, yyjson_mut_val *schema, const struct kube_path *path)
{
    struct completeness c = {errors, schema, path};

    kube_schema_each_branch(schema, path, check_complete, &c);
}

/* ---- the whole ---- */

static int compare_errors(const void *a, const void *b)
{
    const struct kube_error *x = a;
    const struct kube_error *y = b;
    int order = strcmp(x->field, y->field);

    return order != 0 ? order : strcmp(x->body, y->body);
}

bool kube_schema_check_structure(struct kube_errors *errors,
                                 yyjson_mut_val *schema,
                                 const struct kube_path *path)
{
    size_t before = errors->count;

    check_level(errors, schema, LEVEL_ROOT, path);
    check_all_complete(errors, schema, path);
    if (errors->count > before + 1) {
        qsort(errors->items + before, errors->count - before, sizeof *errors->items,
              compare_errors);
    }
    return errors->count == before;
}
