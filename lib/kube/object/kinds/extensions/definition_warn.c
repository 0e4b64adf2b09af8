/* Warns about formats in a definition's schemas that nothing checks. */
#include "base/view.h"
#include "kube/object/custom/format.h"
#include "kube/object/kinds/strategy_int.h"
#include "kube/object/text/quote.h"

enum { FORMATS_MAX = 100 };

struct formats {
    struct kvs_view names[FORMATS_MAX];
    size_t n;
    bool of_all_types; /* and not only of strings */
};

static void formats_add(struct formats *f, struct kvs_view name)
{
    for (size_t i = 0; i < f->n; i++) {
        if (view_equal(f->names[i], name)) {
            return;
        }
    }
    if (f->n < FORMATS_MAX && name.len > 0) {
        f->names[f->n++] = name;
    }
}

static bool format_is_known(yyjson_mut_val *schema)
{
    if (kube_json_is(schema, "type", "integer")) {
        return kube_json_is(schema, "format", "int32") || kube_json_is(schema, "format", "int64");
    }
    if (kube_json_is(schema, "type", "number")) {
        return kube_json_is(schema, "format", "float") || kube_json_is(schema, "format", "double");
    }
    return (kube_json_is(schema, "type", "string") || kube_json_get_str(schema, "type").len == 0) &&
           kube_format_find(kube_json_get_str(schema, "format")) != NULL;
}

/* Schemas in allOf and the like are not searched. */
static void formats_of_schema(struct formats *f, yyjson_mut_val *schema)
{
    yyjson_mut_obj_iter it = yyjson_mut_obj_iter_with(kube_json_get(schema, "properties"));
    yyjson_mut_val *key;

    if (!yyjson_mut_is_obj(schema)) {
        return;
    }
    if ((f->of_all_types || kube_json_is(schema, "type", "string")) && !format_is_known(schema)) {
        formats_add(f, kube_json_get_str(schema, "format"));
    }
    formats_of_schema(f, kube_json_get(schema, "items"));
    while ((key = yyjson_mut_obj_iter_next(&it)) != NULL) {
        formats_of_schema(f, yyjson_mut_obj_iter_get_val(key));
    }
    formats_of_schema(f, kube_json_get(schema, "additionalProperties"));
}

static void formats_of_definition(struct formats *f, yyjson_mut_val *definition)
{
    JSON_EACH(version, kube_json_get(kube_json_get(definition, "spec"), "versions")) {
        formats_of_schema(f, kube_json_get(kube_json_get(version, "schema"), "openAPIV3Schema"));
    }
}

void definition_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    struct formats f = {.of_all_types = kube_gates_minor(change->gates) >= 36};
    size_t n_old;

    if (kube_gates_minor(change->gates) < 34) {
        return;
    }
    formats_of_definition(&f, change->old);
    n_old = f.n;
    formats_of_definition(&f, object);
    for (size_t i = n_old; i < f.n; i++) {
        buf_append_str(out, "unrecognized format ");
        kube_quote(out, f.names[i]);
        buf_append_u8(out, 0);
    }
}
