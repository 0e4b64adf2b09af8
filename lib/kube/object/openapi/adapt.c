/* Adapts the schema of a custom resource for an OpenAPI document.
 *
 * v2 cannot express a value that may be null or has one of several types, and kubectl, which
 * validates with v2, rejects whatever a schema does not name. So such a value is left open: it gets
 * no type and no members, and kubectl accepts it. */
#include <string.h>

#include "base/view.h"
#include "kube/object/json/lists.h"
#include "kube/object/json/ring.h"
#include "kube/object/openapi/openapi_int.h"

static const char *const common[] = {"apiVersion", "kind", "metadata"};

void openapi_put_common(struct openapi *o, yyjson_mut_val *properties, const char *like)
{
    for (size_t i = 0; i < ARRAY_LEN(common); i++) {
        (void)yyjson_mut_obj_remove_key(properties, common[i]);
        openapi_put(o, properties, common[i], openapi_field_named(o, like, common[i]));
    }
}

/* --- embedded resources ----------------------------------------------------------------------- */

/* The member, created by `make` if it is absent. */
static yyjson_mut_val *member(struct openapi *o,
                              yyjson_mut_val *schema,
                              const char *name,
                              yyjson_mut_val *(*make)(struct openapi *o))
{
    yyjson_mut_val *found = kube_json_get(schema, name);

    if (found == NULL) {
        found = make(o);
        openapi_put(o, schema, name, found);
    }
    return found;
}

static void put_embedded(struct openapi *o, yyjson_mut_val *schema)
{
    yyjson_mut_val *required = member(o, schema, "required", openapi_array);

    openapi_put_common(o, member(o, schema, "properties", openapi_object), OPENAPI_ANY_OBJECT);
    for (size_t i = 0; i < 2; i++) {
        if (!kube_json_list_has(required, view_str(common[i]))) {
            openapi_add(o, required, openapi_text(o, common[i]));
        }
    }
}

/* --- v2 --------------------------------------------------------------------------------------- */

static bool is_word_of_v2(struct kvs_view keyword)
{
    static const char *const words[] = {
        "additionalProperties",
        "default",
        "description",
        "enum",
        "format",
        "exclusiveMaximum",
        "exclusiveMinimum",
        "items",
        "maxItems",
        "maxLength",
        "maxProperties",
        "maximum",
        "minItems",
        "minLength",
        "minProperties",
        "minimum",
        "multipleOf",
        "pattern",
        "properties",
        "required",
        "title",
        "type",
        "uniqueItems",
    };
    static const char extension[] = "x-kubernetes-";

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (view_equal_str(keyword, words[i])) {
            return true;
        }
    }
    return keyword.len > sizeof extension - 1 &&
           memcmp(keyword.data, extension, sizeof extension - 1) == 0;
}

static void drop(yyjson_mut_val *schema, const char *keyword)
{
    (void)yyjson_mut_obj_remove_key(schema, keyword);
}

/* In v2, null counts as a missing value. */
static void drop_required(yyjson_mut_val *schema)
{
    yyjson_mut_val *properties = kube_json_get(schema, "properties");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(kube_json_get(schema, "required"));
    yyjson_mut_val *name;

    while ((name = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_json_get_bool(kube_json_get_view(properties, kube_json_str(name)), "nullable")) {
            ring_remove_item(&it);
        }
    }
    if (yyjson_mut_arr_size(kube_json_get(schema, "required")) == 0) {
        drop(schema, "required");
    }
}

static void simplify(yyjson_mut_val *schema)
{
    bool may_be_null = kube_json_get_bool(schema, "nullable");
    bool is_open = kube_json_get_bool(schema, "x-kubernetes-preserve-unknown-fields");
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(schema);
    yyjson_mut_val *key;

    drop_required(schema);
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        if (!is_word_of_v2(kube_json_str(key)) ||
            yyjson_mut_is_null(yyjson_mut_obj_iter_get_val(key))) {
            (void)yyjson_mut_obj_iter_remove(&it);
        }
    }
    if (may_be_null || is_open) {
        drop(schema, "items");
        drop(schema, "properties");
    }
    if (may_be_null || (is_open && kube_json_is(schema, "type", "object")) ||
        (kube_json_is(schema, "type", "array") && kube_json_get(schema, "items") == NULL)) {
        drop(schema, "type");
    }
}

/* --- both ------------------------------------------------------------------------------------- */

void openapi_adapt(struct openapi *o, yyjson_mut_val *schema)
{
    if (!yyjson_mut_is_obj(schema)) {
        return; /* additionalProperties: true */
    }
    if (!o->v3) {
        simplify(schema);
    }
    JSON_EACH_KEY(key, kube_json_get(schema, "properties")) {
        openapi_adapt(o, yyjson_mut_obj_iter_get_val(key));
    }
    openapi_adapt(o, kube_json_get(schema, "items"));
    openapi_adapt(o, kube_json_get(schema, "additionalProperties"));
    if (kube_json_get_bool(schema, "x-kubernetes-embedded-resource") &&
        (o->v3 || !kube_json_get_bool(schema, "x-kubernetes-preserve-unknown-fields"))) {
        put_embedded(o, schema);
    }
}
