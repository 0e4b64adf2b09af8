/* Converts other servers' OpenAPI documents from v2 to v3. */
#include <string.h>

#include "base/among.h"
#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/openapi/foreign.h"
#include "kube/object/schema/version.h"

static const char ref_v2[] = "#/definitions/";

/* Members that stay in the parameter; the rest move to its schema. */
static const char *const parameter_members[] = {"name", "in", "description", "required"};

static bool is_parameter_member(struct kvs_view name)
{
    return view_is_among(name, parameter_members, ARRAY_LEN(parameter_members));
}

static void
put_under(struct kube_edit *e, yyjson_mut_val *object, struct kvs_view name, yyjson_mut_val *value)
{
    e->failed = e->failed || value == NULL ||
                !yyjson_mut_obj_add(object, yyjson_mut_strncpy(e->doc, name.data, name.len), value);
}

/* A body: its schema once for each of the media types; any, if there are none. */
static void put_content(struct kube_edit *e,
                        yyjson_mut_val *to,
                        yyjson_mut_val *schema,
                        yyjson_mut_val *media_types)
{
    yyjson_mut_val *content = edit_new(e);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(media_types);
    yyjson_mut_val *type = yyjson_mut_arr_iter_next(&it);

    do {
        yyjson_mut_val *media = edit_new(e);
        struct kvs_view name = kube_json_str(type);

        edit_copy(e, media, "schema", schema);
        put_under(e, content, name.len == 0 ? VIEW_LITERAL("*/*") : name, media);
    } while ((type = yyjson_mut_arr_iter_next(&it)) != NULL);
    edit_put(e, to, "content", content);
}

static yyjson_mut_val *convert_parameter(struct kube_edit *e, yyjson_mut_val *from)
{
    yyjson_mut_val *to = edit_new(e);
    yyjson_mut_val *schema = edit_new(e);
    size_t i;
    size_t n;
    yyjson_mut_val *key;
    yyjson_mut_val *value;

    yyjson_mut_obj_foreach(from, i, n, key, value)
    {
        struct kvs_view name = kube_json_str(key);

        put_under(e, is_parameter_member(name) ? to : schema, name, kube_json_copy(e->doc, value));
    }
    edit_put(e, to, "schema", schema);
    return to;
}

static void convert_parameters(struct kube_edit *e, yyjson_mut_val *of, yyjson_mut_val *consumes)
{
    yyjson_mut_val *old = yyjson_mut_obj_remove_key(of, "parameters");

    JSON_EACH(from, old) {
        if (kube_json_is(from, "in", "body")) {
            yyjson_mut_val *body = edit_new(e);

            edit_copy(e, body, "required", kube_json_get(from, "required"));
            put_content(e, body, kube_json_get(from, "schema"), consumes);
            edit_put(e, of, "requestBody", body);
        } else {
            edit_append(e, of, "parameters", convert_parameter(e, from));
        }
    }
}

static void convert_operation(struct kube_edit *e, yyjson_mut_val *operation)
{
    yyjson_mut_val *consumes = yyjson_mut_obj_remove_key(operation, "consumes");
    yyjson_mut_val *produces = yyjson_mut_obj_remove_key(operation, "produces");
    size_t i;
    size_t n;
    yyjson_mut_val *key;
    yyjson_mut_val *response;

    (void)yyjson_mut_obj_remove_key(operation, "schemes");
    convert_parameters(e, operation, consumes);
    yyjson_mut_obj_foreach(kube_json_get(operation, "responses"), i, n, key, response)
    {
        yyjson_mut_val *schema = yyjson_mut_obj_remove_key(response, "schema");

        if (schema != NULL) {
            put_content(e, response, schema, produces);
        }
    }
}

static void convert_path(struct kube_edit *e, yyjson_mut_val *item)
{
    static const char *const methods[] = {"get",     "put",  "post", "delete",
                                          "options", "head", "patch"};

    convert_parameters(e, item, NULL);
    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        yyjson_mut_val *operation = kube_json_get(item, methods[i]);

        if (yyjson_mut_is_obj(operation)) {
            convert_operation(e, operation);
        }
    }
}

/* In v3, definitions are under components/schemas. */
static void convert_refs(struct kube_edit *e, yyjson_mut_val *value)
{
    const size_t skip = sizeof ref_v2 - 1;
    struct kvs_view ref = kube_json_get_str(value, "$ref");
    struct buf text;
    size_t i;
    size_t n;
    yyjson_mut_val *key;
    yyjson_mut_val *item;

    if (ref.len > skip && memcmp(ref.data, ref_v2, skip) == 0) {
        buf_init(&text);
        buf_append_str(&text, "#/components/schemas/");
        buf_append(&text, (const char *)ref.data + skip, ref.len - skip);
        e->failed = e->failed || text.failed;
        edit_text(e, value, "$ref", buf_view(&text));
        buf_fini(&text);
    }
    yyjson_mut_obj_foreach(value, i, n, key, item)
    {
        convert_refs(e, item);
    }
    yyjson_mut_arr_foreach(value, i, n, item)
    {
        convert_refs(e, item);
    }
}

int kube_foreign_v3(struct kvs_view taken, struct buf *to)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;
    yyjson_mut_val *root;
    struct kube_edit e;
    size_t i;
    size_t n;
    yyjson_mut_val *key;
    yyjson_mut_val *item;
    int err = kube_json_read(taken, &limits, kube_json_heap(), &doc, NULL);

    if (err != 0) {
        return KVS_E_NOMEM; /* it was JSON when it was taken */
    }
    root = yyjson_mut_doc_get_root(doc);
    e = (struct kube_edit){.doc = doc};
    yyjson_mut_obj_foreach(kube_json_get(root, "paths"), i, n, key, item)
    {
        if (yyjson_mut_is_obj(item)) {
            convert_path(&e, item);
        }
    }
    convert_refs(&e, root);
    buf_append_str(to, "{\"openapi\":\"3.0.0\",\"info\":{\"title\":\"Kubernetes\",\"version\":"
                       "\"" KUBE_VERSION "\"},\"paths\":");
    err = e.failed ? KVS_E_NOMEM : kube_json_write(to, kube_json_get(root, "paths"));
    buf_append_str(to, ",\"components\":{\"schemas\":");
    err = err != 0 ? err : kube_json_write(to, kube_json_get(root, "definitions"));
    buf_append_str(to, "}}");
    yyjson_mut_doc_free(doc);
    return err != 0 || to->failed ? KVS_E_NOMEM : 0;
}
