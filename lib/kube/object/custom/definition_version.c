/* The versions of a definition: schema, subresources, columns, selectable fields. */
#include "kube/object/custom/definition_int.h"

#include <stdio.h>
#include <string.h>

#include "base/search.h"
#include "base/view.h"
#include "kube/object/custom/kind_name.h"
#include "kube/object/custom/schema_check.h"
#include "kube/object/custom/structural.h"
#include "kube/object/text/quote.h"

#define FIELDS_MAX  8 /* that can be selected */
#define WARNING_MAX 256

/* A member of a version, and its name upstream if all versions share it. */
static const struct {
    const char *name;
    const char *common_name;
} part_names[] = {
    [KUBE_PART_SCHEMA] = {"schema", "validation"},
    [KUBE_PART_SUBRESOURCES] = {"subresources", "subresources"},
    [KUBE_PART_COLUMNS] = {"additionalPrinterColumns", "additionalPrinterColumns"},
    [KUBE_PART_FIELDS] = {"selectableFields", "selectableFields"},
};
_Static_assert(ARRAY_LEN(part_names) == KUBE_PART_COUNT, "each part has a name");

bool kube_definition_is_long(struct kube_errors *errors,
                             yyjson_mut_val *list,
                             const struct kube_path *path)
{
    size_t n = yyjson_mut_arr_size(list);

    if (n > KUBE_DEFINITION_ITEMS_MAX) {
        kube_errors_too_many(errors, path, (int)n, KUBE_DEFINITION_ITEMS_MAX);
    }
    return n > KUBE_DEFINITION_ITEMS_MAX;
}

bool kube_definition_list_has(yyjson_mut_val *list, struct kvs_view text, const yyjson_mut_val *end)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL && item != end) {
        if (view_equal(kube_json_str(item), text)) {
            return true;
        }
    }
    return false;
}

void kube_definition_print_list(struct buf *to, yyjson_mut_val *list)
{
    const char *between = "";

    buf_append_str(to, "[]string{");
    JSON_EACH(item, list) {
        buf_append_str(to, between);
        kube_quote(to, kube_json_str(item));
        between = ", ";
    }
    buf_append_str(to, "}");
}

static bool has_status(yyjson_mut_val *subresources)
{
    return kube_json_is_set(kube_json_get(subresources, "status"));
}

void kube_definition_split(yyjson_mut_val *versions, struct kube_definition_parts *ret_parts)
{
    yyjson_mut_val *first = yyjson_mut_arr_get_first(versions);
    struct kube_definition_parts parts = {.has_status = false};

    for (size_t i = 0; i < KUBE_PART_COUNT; i++) {
        parts.is_common[i] = true;
        parts.common[i] = kube_json_get(first, part_names[i].name);
    }
    JSON_EACH(version, versions) {
        parts.has_status = parts.has_status || has_status(kube_json_get(version, "subresources"));
        for (size_t i = 0; i < KUBE_PART_COUNT; i++) {
            yyjson_mut_val *part = kube_json_get(version, part_names[i].name);

            parts.is_common[i] = parts.is_common[i] && kube_json_equal(part, parts.common[i]);
        }
    }
    for (size_t i = 0; i < KUBE_PART_COUNT; i++) {
        parts.common[i] = parts.is_common[i] ? parts.common[i] : NULL;
    }
    *ret_parts = parts;
}

/* ---- schemas ---- */

/* With the subresource, `status` is validated against only its part of the schema, so the root must
 * not constrain the object as a whole. */
static void
check_root(struct kube_errors *errors, yyjson_mut_val *schema, const struct kube_path *path)
{
    static const char allowed[] =
        " description type format title maximum exclusiveMaximum minimum exclusiveMinimum "
        "maxLength "
        "minLength pattern maxItems minItems uniqueItems multipleOf required items properties "
        "externalDocs example x-kubernetes-preserve-unknown-fields x-kubernetes-validations ";
    static const char why[] =
        "only [Description Type Format Title Maximum ExclusiveMaximum Minimum ExclusiveMinimum "
        "MaxLength MinLength Pattern MaxItems MinItems UniqueItems MultipleOf Required Items "
        "Properties ExternalDocs Example XPreserveUnknownFields XValidations] fields are allowed "
        "at "
        "the root of the schema if the status subresource is enabled";
    struct kvs_view type = kube_json_get_str(schema, "type");
    char wanted[64];

    if (type.len > 0 && !view_equal_str(type, "object")) {
        kube_schema_refuse(
            errors, KUBE_ERROR_INVALID, path, "type", kube_bad_string(type),
            "only \"object\" is allowed as the type at the root of the schema if the "
            "status subresource is enabled");
    }
    JSON_EACH_KEY(key, schema) {
        struct kvs_view name = kube_json_str(key);

        (void)snprintf(wanted, sizeof wanted, " %.*s ", (int)name.len, (const char *)name.data);
        if (strstr(allowed, wanted) == NULL) {
            kube_errors_invalid(errors, path, kube_bad_string(name), why);
            return;
        }
    }
}

/* Compiles the schema and checks its defaults. A malformed schema is left to the keyword check,
 * which has better messages; `why` is used if that check reports nothing. */
static void check_compiled(struct kube_errors *errors,
                           yyjson_mut_val *schema,
                           const struct kube_path *path,
                           struct kvs_error *why)
{
    yyjson_doc *source = yyjson_mut_val_imut_copy(schema, kube_json_heap());
    struct kube_structural *compiled = NULL;
    int err = source == NULL ? KVS_E_NOMEM
                             : kube_structural_new(yyjson_doc_get_root(source), &compiled, why);

    if (err == 0) {
        kube_schema_check_defaults(errors, compiled, path);
    } else if (err != KVS_E_INVALID) {
        errors->failed = true;
    }
    kube_structural_free(compiled);
    yyjson_doc_free(source);
}

/* `path` is that of the schema's parent: `spec.versions[0].schema`. */
static void check_schema(struct kube_errors *errors,
                         yyjson_mut_val *validation,
                         bool with_status,
                         const struct kube_path *path)
{
    yyjson_mut_val *schema = kube_json_get(validation, "openAPIV3Schema");
    struct kube_path at = kube_path_child(path, "openAPIV3Schema");
    struct kvs_error why = {.msg = "OpenAPIV3Schema 'schema' is not supported"};
    size_t before = errors->count;

    if (!yyjson_mut_is_obj(schema)) {
        return;
    }
    if (with_status) {
        check_root(errors, schema, &at);
    }
    if (kube_json_get_bool(schema, "nullable")) {
        kube_schema_refuse(errors, KUBE_ERROR_FORBIDDEN, &at, "nullable", kube_bad_omitted(),
                           "nullable cannot be true at the root");
    }
    if (kube_schema_has_unsupported(schema)) {
        why.code = KVS_E_INVALID;
    } else if (kube_schema_check_structure(errors, schema, &at)) {
        check_compiled(errors, schema, &at, &why);
    }
    kube_schema_check_keywords(errors, schema, &at);
    if (why.code != 0 && errors->count == before) {
        kube_errors_invalid(errors, &at, kube_bad_string(VIEW_LITERAL("")), why.msg);
    }
}

/* ---- subresources ---- */

/* A path like ".spec.replicas" below one of `roots`, which may be the same. */
static void check_path(struct kube_errors *errors,
                       yyjson_mut_val *scale,
                       const char *name,
                       const char *const roots[2],
                       const char *why,
                       const struct kube_path *path)
{
    struct kvs_view text = kube_json_get_str(scale, name);
    struct kube_path at = kube_path_child(path, name);
    bool is_below = false;

    if (*(const char *)text.data != '.') {
        kube_errors_invalid(errors, &at, kube_bad_string(text),
                            "must be a simple json path starting with .");
        return;
    }
    for (size_t i = 0; i < 2; i++) {
        size_t len = strlen(roots[i]);

        is_below = is_below || (text.len >= len && memcmp(text.data, roots[i], len) == 0);
    }
    if (!is_below) {
        kube_errors_invalid(errors, &at, kube_bad_string(text), why);
    }
}

static void check_subresources(struct kube_errors *errors,
                               yyjson_mut_val *subresources,
                               const struct kube_path *path)
{
    static const struct {
        const char *name;
        bool is_required;
        const char *roots[2];
        const char *why;
    } members[] = {
        {"specReplicasPath", true, {".spec.", ".spec."}, "should be a json path under .spec"},
        {"statusReplicasPath",
         true,
         {".status.", ".status."},
         "should be a json path under .status"},
        {"labelSelectorPath",
         false,
         {".spec.", ".status."},
         "should be a json path under either .spec or .status"},
    };
    yyjson_mut_val *scale = kube_json_get(subresources, "scale");
    struct kube_path at = kube_path_child(path, "scale");

    for (size_t i = 0; yyjson_mut_is_obj(scale) && i < ARRAY_LEN(members); i++) {
        struct kube_path member = kube_path_child(&at, members[i].name);

        if (kube_json_get_str(scale, members[i].name).len > 0) {
            check_path(errors, scale, members[i].name, members[i].roots, members[i].why, &at);
        } else if (members[i].is_required) {
            kube_errors_required(errors, &member, "");
        }
    }
}

/* ---- columns ---- */

static void
check_column(struct kube_errors *errors, yyjson_mut_val *column, const struct kube_path *path)
{
    static const char types[] = "boolean,date,integer,number,string";
    static const char formats[] = "byte,date,date-time,double,float,int32,int64,password";
    struct kvs_view type = kube_json_get_str(column, "type");
    struct kvs_view format = kube_json_get_str(column, "format");
    struct kvs_view json_path = kube_json_get_str(column, "jsonPath");
    char one_of[100];

    if (kube_json_get_str(column, "name").len == 0) {
        kube_schema_refuse(errors, KUBE_ERROR_REQUIRED, path, "name", kube_bad_omitted(), "");
    }
    (void)snprintf(one_of, sizeof one_of, "must be one of %s", types);
    if (type.len == 0) {
        kube_schema_refuse(errors, KUBE_ERROR_REQUIRED, path, "type", kube_bad_omitted(), one_of);
    } else if (!view_is_listed(type, types)) {
        kube_schema_refuse(errors, KUBE_ERROR_INVALID, path, "type", kube_bad_string(type), one_of);
    }
    (void)snprintf(one_of, sizeof one_of, "must be one of %s", formats);
    if (format.len > 0 && !view_is_listed(format, formats)) {
        kube_schema_refuse(errors, KUBE_ERROR_INVALID, path, "format", kube_bad_string(format),
                           one_of);
    }
    if (json_path.len == 0) {
        kube_schema_refuse(errors, KUBE_ERROR_REQUIRED, path, "JSONPath", kube_bad_omitted(), "");
    } else if (*(const char *)json_path.data != '.') {
        kube_schema_refuse(errors, KUBE_ERROR_INVALID, path, "JSONPath", kube_bad_string(json_path),
                           "must be a simple json path starting with .");
    }
}

static void
check_columns(struct kube_errors *errors, yyjson_mut_val *columns, const struct kube_path *path)
{
    JSON_EACH(column, columns) {
        struct kube_path at = kube_path_index(path, JSON_INDEX(column));

        check_column(errors, column, &at);
    }
}

/* ---- selectable fields ---- */

/* The schema of the field that a path names; NULL with the reason in `ret_why`. */
static yyjson_mut_val *follow(yyjson_mut_val *schema, struct kvs_view path, const char **ret_why)
{
    const char *at = path.data;
    const char *end = at + path.len;

    while (at < end) {
        yyjson_mut_val *properties = kube_json_get(schema, "properties");
        const char *name = at + 1;

        if (*at != '.') {
            *ret_why = *at == '[' ? "is an invalid path: array notation is not allowed"
                                  : "is an invalid path: must start with a .";
            return NULL;
        }
        at = name;
        while (at < end && *at != '.' && *at != '[') {
            at++;
        }
        schema = properties != NULL
                     ? kube_json_get_view(properties, view_make(name, (size_t)(at - name)))
                     : kube_json_get(schema, "additionalProperties");
        if (at == name || !yyjson_mut_is_obj(schema)) {
            *ret_why = at == name ? "is an invalid path: unexpected end of JSON path"
                                  : "is an invalid path: does not refer to a valid field";
            return NULL;
        }
    }
    return schema;
}

static void check_field(struct kube_errors *errors,
                        yyjson_mut_val *schema,
                        struct kvs_view json_path,
                        const struct kube_path *path)
{
    static const char metadata[] = ".metadata";
    size_t len = sizeof metadata - 1;
    const char *why = "";
    yyjson_mut_val *field = follow(schema, json_path, &why);

    if (field == NULL) {
        kube_errors_invalid(errors, path, kube_bad_string(json_path), why);
        return;
    }
    if (json_path.len >= len && memcmp(json_path.data, metadata, len) == 0 &&
        (json_path.len == len || ((const char *)json_path.data)[len] == '.')) {
        kube_errors_invalid(errors, path, kube_bad_string(json_path),
                            "must not point to fields in metadata");
    }
    if (!view_is_listed(kube_json_get_str(field, "type"), "string,boolean,integer")) {
        kube_errors_invalid(errors, path, kube_bad_string(json_path),
                            "must point to a field of type string, boolean or integer. Enum string "
                            "fields and strings with formats are allowed.");
    }
}

/* True if the path is in the list before `end`. */
static bool is_repeated(yyjson_mut_val *fields, yyjson_mut_val *end)
{
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(fields);
    yyjson_mut_val *field;

    while ((field = yyjson_mut_arr_iter_next(&it)) != end) {
        if (kube_json_equal(kube_json_get(field, "jsonPath"), kube_json_get(end, "jsonPath"))) {
            return true;
        }
    }
    return false;
}

static void check_fields(struct kube_errors *errors,
                         yyjson_mut_val *fields,
                         yyjson_mut_val *validation,
                         const struct kube_path *path)
{
    yyjson_mut_val *schema = kube_json_get(validation, "openAPIV3Schema");
    int n = 0;

    if (kube_definition_is_long(errors, fields, path)) {
        return;
    }
    JSON_EACH(field, fields) {
        struct kvs_view json_path = kube_json_get_str(field, "jsonPath");
        struct kube_path item = kube_path_index(path, JSON_INDEX(field));
        struct kube_path at = kube_path_child(&item, "jsonPath");

        if (json_path.len == 0) {
            kube_errors_required(errors, &at, "");
            continue;
        }
        check_field(errors, schema, json_path, &at);
        if (is_repeated(fields, field)) {
            kube_errors_duplicate(errors, &at, kube_bad_string(json_path));
        } else {
            n++;
        }
    }
    if (n > FIELDS_MAX) {
        kube_errors_too_many(errors, path, n, FIELDS_MAX);
    }
}

/* ---- a version ---- */

static void
check_warning(struct kube_errors *errors, yyjson_mut_val *version, const struct kube_path *path)
{
    yyjson_mut_val *value = kube_json_get(version, "deprecationWarning");
    struct kube_path at = kube_path_child(path, "deprecationWarning");
    struct kvs_view text = kube_json_str(value);
    char why[120];

    if (!kube_json_is_set(value)) {
        return;
    }
    if (!kube_json_get_bool(version, "deprecated")) {
        kube_errors_invalid(errors, &at, kube_bad_string(text),
                            "can only be set for deprecated versions");
        return;
    }
    if (text.len > WARNING_MAX) {
        kube_errors_invalid(errors, &at, kube_bad_string(text), "must be <= 256 characters long");
    }
    if (text.len == 0) {
        kube_errors_invalid(errors, &at, kube_bad_string(text), "must not be an empty string");
    }
    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = ((const unsigned char *)text.data)[i];

        if (c < 0x20 || c == 0x7f) {
            (void)snprintf(why, sizeof why,
                           "must only contain printable UTF-8 characters; non-printable character "
                           "found at index %zu",
                           i);
            kube_errors_invalid(errors, &at, kube_bad_string(text), why);
            return;
        }
    }
}

/* Common parts are NULL here; they are checked once, separately. */
static void check_version(struct kube_errors *errors,
                          yyjson_mut_val *version,
                          const struct kube_definition_parts *parts,
                          const struct kube_path *path)
{
    yyjson_mut_val *own[KUBE_PART_COUNT];
    struct kube_path at[KUBE_PART_COUNT];
    struct kube_path name = kube_path_child(path, "name");
    yyjson_mut_val *subresources = kube_json_get(version, "subresources");

    for (size_t i = 0; i < KUBE_PART_COUNT; i++) {
        own[i] = parts->is_common[i] ? NULL : kube_json_get(version, part_names[i].name);
        at[i] = kube_path_child(path, part_names[i].name);
    }
    kube_name_check_label(errors, &name, kube_json_get_str(version, "name"));
    check_warning(errors, version, path);
    check_schema(errors, own[KUBE_PART_SCHEMA], has_status(subresources), &at[KUBE_PART_SCHEMA]);
    check_subresources(errors, own[KUBE_PART_SUBRESOURCES], &at[KUBE_PART_SUBRESOURCES]);
    check_columns(errors, own[KUBE_PART_COLUMNS], &at[KUBE_PART_COLUMNS]);
    check_fields(errors, own[KUBE_PART_FIELDS], kube_json_get(version, "schema"),
                 &at[KUBE_PART_FIELDS]);
}

void kube_definition_check_versions(struct kube_errors *errors,
                                    yyjson_mut_val *versions,
                                    const struct kube_definition_parts *parts,
                                    const struct kube_path *spec)
{
    struct kube_path in = kube_path_child(spec, "versions");

    JSON_EACH(version, versions) {
        struct kube_path at = kube_path_index(&in, JSON_INDEX(version));
        struct kube_path schema = kube_path_child(&at, "schema");

        if (!yyjson_mut_is_obj(
                kube_json_get(kube_json_get(version, "schema"), "openAPIV3Schema"))) {
            kube_schema_refuse(errors, KUBE_ERROR_REQUIRED, &schema, "openAPIV3Schema",
                               kube_bad_omitted(), "schemas are required");
        }
    }
    JSON_EACH(version, versions) {
        struct kube_path at = kube_path_index(&in, JSON_INDEX(version));

        check_version(errors, version, parts, &at);
    }
}

void kube_definition_check_common(struct kube_errors *errors,
                                  const struct kube_definition_parts *parts,
                                  const struct kube_path *spec)
{
    struct kube_path at[KUBE_PART_COUNT];

    for (size_t i = 0; i < KUBE_PART_COUNT; i++) {
        at[i] = kube_path_child(spec, part_names[i].common_name);
    }
    check_schema(errors, parts->common[KUBE_PART_SCHEMA], parts->has_status, &at[KUBE_PART_SCHEMA]);
    check_subresources(errors, parts->common[KUBE_PART_SUBRESOURCES], &at[KUBE_PART_SUBRESOURCES]);
    check_columns(errors, parts->common[KUBE_PART_COLUMNS], &at[KUBE_PART_COLUMNS]);
    check_fields(errors, parts->common[KUBE_PART_FIELDS], parts->common[KUBE_PART_SCHEMA],
                 &at[KUBE_PART_FIELDS]);
}
