/* Values of expressions as JSON. */
#include "base/base64.h"
#include "base/view.h"
#include "cel/collection.h"
#include "cel/function.h"
#include "cel/library.h"
#include "kube/object/cel/value.h"

static yyjson_mut_val *text(yyjson_mut_doc *doc, struct kvs_view view)
{
    return yyjson_mut_strncpy(doc, view.len == 0 ? "" : view.data, view.len);
}

static yyjson_mut_val *bytes(struct cel_run *run, struct kvs_view view, yyjson_mut_doc *doc)
{
    size_t len = base64_size(view.len);
    char *copy = arena_alloc(run->arena, len);

    if (copy == NULL) {
        return NULL;
    }
    base64_encode(copy, view);
    return text(doc, view_make(copy, len));
}

static yyjson_mut_val *list(struct cel_run *run, const struct cel_value *v, yyjson_mut_doc *doc)
{
    yyjson_mut_val *array = yyjson_mut_arr(doc);
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    while (array != NULL && v->u.ref.class->next(run, v, &cursor, &key, &item)) {
        if (!cel_step(run, 1) || !yyjson_mut_arr_append(array, kube_cel_to_json(run, &item, doc))) {
            return NULL;
        }
    }
    return array;
}

static yyjson_mut_val *map(struct cel_run *run, const struct cel_value *v, yyjson_mut_doc *doc)
{
    yyjson_mut_val *object = yyjson_mut_obj(doc);
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value value;

    while (object != NULL && v->u.ref.class->next(run, v, &cursor, &key, &value)) {
        if (!cel_step(run, 1) || key.kind != CEL_STRING ||
            !yyjson_mut_obj_add(object, text(doc, key.u.text),
                                kube_cel_to_json(run, &value, doc))) {
            return NULL;
        }
    }
    return object;
}

yyjson_mut_val *
kube_cel_to_json(struct cel_run *run, const struct cel_value *v, yyjson_mut_doc *doc)
{
    struct cel_value string;

    switch (v->kind) {
    case CEL_NULL:
        return yyjson_mut_null(doc);
    case CEL_BOOL:
        return yyjson_mut_bool(doc, v->u.boolean);
    case CEL_INT:
        return yyjson_mut_sint(doc, v->u.integer);
    case CEL_UINT:
        return yyjson_mut_uint(doc, v->u.natural);
    case CEL_DOUBLE:
        return yyjson_mut_real(doc, v->u.real);
    case CEL_STRING:
        return text(doc, v->u.text);
    case CEL_BYTES:
        return bytes(run, v->u.text, doc);
    case CEL_TIMESTAMP:
    case CEL_DURATION:
        string = cel_to_string(run, v);
        return cel_is_error(&string) ? NULL : text(doc, string.u.text);
    case CEL_LIST:
        return list(run, v, doc);
    case CEL_MAP:
        return map(run, v, doc);
    case CEL_OBJECT:
        return cel_is_record(v) ? map(run, v, doc) : NULL;
    case CEL_TYPE:
    case CEL_OPTIONAL:
    case CEL_ERROR:
    case CEL_KIND_COUNT:
        break;
    }
    return NULL;
}
