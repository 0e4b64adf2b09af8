/* Custom resources in OpenAPI: their schemas, plus the fields that every object has. */
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/object/custom/custom.h"
#include "kube/object/openapi/openapi_int.h"
#include "kube/object/openapi/v3.h"

static const struct kube_resource *custom_of(const struct openapi *o, unsigned definition)
{
    return kube_catalog_at(o->catalog,
                           kube_resource_count() + (definition - OPENAPI_N_DEFINITIONS) / 2);
}

static bool custom_is_of(const struct kube_resource *r, const char *group, const char *version)
{
    return strcmp(r->group, group) == 0 && strcmp(r->version, version) == 0;
}

unsigned openapi_custom_id(size_t n)
{
    return (unsigned)(OPENAPI_N_DEFINITIONS + 2 * (n - kube_resource_count()));
}

static bool is_list(unsigned definition)
{
    return (definition - OPENAPI_N_DEFINITIONS) % 2 == 1;
}

void openapi_custom_name(const struct openapi *o, unsigned definition, char *to, size_t size)
{
    const struct kube_resource *r = custom_of(o, definition);
    const char *end = r->group + strlen(r->group);
    size_t len = 0;

    while (end > r->group && len < size) {
        const char *dot = memrchr(r->group, '.', (size_t)(end - r->group));
        const char *word = dot == NULL ? r->group : dot + 1;

        len += (size_t)snprintf(to + len, size - len, "%.*s.", (int)(end - word), word);
        end = dot == NULL ? r->group : dot;
    }
    if (len < size) {
        (void)snprintf(to + len, size - len, "%s.%s", r->version,
                       is_list(definition) ? r->custom->list_kind : r->kind);
    }
}

static void
put_kind(struct openapi *o, yyjson_mut_val *schema, const char *kind, const struct kube_resource *r)
{
    yyjson_mut_val *kinds = openapi_array(o);

    openapi_add(o, kinds, openapi_gvk(o, r->group, r->version, kind));
    openapi_put(o, schema, "x-kubernetes-group-version-kind", kinds);
}

/* The selectable fields, the same for an object and its list. */
static void put_selectable(struct openapi *o, yyjson_mut_val *schema, const struct kube_resource *r)
{
    const char *list = kube_defined_of(r)->selectable;
    yyjson_mut_val *fields = openapi_array(o);
    struct kvs_view path;

    while (view_next_item(&list, &path)) {
        yyjson_mut_val *field = openapi_object(o);

        openapi_put(o, field, "fieldPath", openapi_copy(o, path));
        openapi_add(o, fields, field);
    }
    if (yyjson_mut_arr_size(fields) > 0) {
        openapi_put(o, schema, "x-kubernetes-selectable-fields", fields);
    }
}

static yyjson_mut_val *copy_of_source(struct openapi *o, const struct kube_resource *r)
{
    yyjson_mut_val *schema = NULL;
    yyjson_val *source;
    yyjson_doc *doc;

    if (kube_custom_source(kube_defined_of(r), &doc, &source) != 0) {
        o->failed = true;
        return NULL;
    }
    if (source != NULL) {
        schema = yyjson_val_mut_copy(o->doc, source);
        o->failed |= schema == NULL;
    }
    yyjson_doc_free(doc);
    return schema;
}

/* A schema that names no members allows any. That is the only way in v2: otherwise kubectl rejects
 * members that are not named. */
static yyjson_mut_val *custom_schema(struct openapi *o, const struct kube_resource *r)
{
    yyjson_mut_val *schema = copy_of_source(o, r);
    yyjson_mut_val *properties;

    if (schema == NULL ||
        (!o->v3 && kube_json_get_bool(schema, "x-kubernetes-preserve-unknown-fields"))) {
        schema = openapi_object(o);
        openapi_put_text(o, schema, "type", "object");
    } else {
        openapi_adapt(o, schema);
        properties = kube_json_get(schema, "properties");
        if (properties == NULL) {
            properties = openapi_object(o);
            openapi_put(o, schema, "properties", properties);
        }
        openapi_put_common(o, properties, OPENAPI_ANY_OBJECT);
    }
    put_kind(o, schema, r->kind, r);
    put_selectable(o, schema, r);
    return schema;
}

static yyjson_mut_val *
custom_list_schema(struct openapi *o, const struct kube_resource *r, unsigned item)
{
    yyjson_mut_val *schema = openapi_object(o);
    yyjson_mut_val *properties = openapi_object(o);
    yyjson_mut_val *required = openapi_array(o);
    yyjson_mut_val *items = openapi_object(o);

    openapi_put_text(o, schema, "type", "object");
    openapi_add(o, required, openapi_text(o, "items"));
    openapi_put(o, schema, "required", required);
    openapi_put_text(o, items, "type", "array");
    openapi_put(o, items, "items", openapi_ref(o, item));
    openapi_put(o, properties, "items", items);
    openapi_put_common(o, properties, OPENAPI_ANY_OBJECT "List");
    openapi_put(o, schema, "properties", properties);
    put_kind(o, schema, r->custom->list_kind, r);
    put_selectable(o, schema, r);
    return schema;
}

bool openapi_next_custom(struct openapi *o, yyjson_mut_val **ret_schema)
{
    size_t end =
        o->only_built_in ? 0 : 2 * (kube_catalog_count(o->catalog) - kube_resource_count());

    while (!o->failed && o->n_customs < end) {
        unsigned id = OPENAPI_N_DEFINITIONS + o->n_customs++;
        const struct kube_resource *r = custom_of(o, id);

        if (o->about == NULL || custom_is_of(r, o->about->group, o->about->version)) {
            openapi_piece(o);
            openapi_custom_name(o, id, o->custom_name, sizeof o->custom_name);
            *ret_schema = is_list(id) ? custom_list_schema(o, r, id - 1) : custom_schema(o, r);
            return true;
        }
    }
    return false;
}

uint64_t kube_openapi_v3_custom_hash(const struct kube_catalog *catalog,
                                     const char *group,
                                     const char *version)
{
    uint64_t hash = 0;

    for (size_t i = kube_resource_count(); i < kube_catalog_count(catalog); i++) {
        const struct kube_resource *r = kube_catalog_at(catalog, i);

        if (custom_is_of(r, group, version)) {
            hash = hash * 31 + kube_defined_of(r)->checksum;
        }
    }
    return hash;
}
