/* The parts of objects and responses that are logged. */
#include "base/view.h"
#include "kube/access/audit/event.h"
#include "kube/object/json/json.h"

static yyjson_mut_val *object_read(yyjson_mut_doc *doc, struct kvs_view json)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_val *value = NULL;

    return doc != NULL && json.len > 0 && kube_json_read_into(doc, json, &limits, &value, NULL) == 0
               ? value
               : NULL;
}

void audit_status_write(struct kvs_view answer, unsigned code, struct buf *to)
{
    static const char *const kept[] = {"status", "message", "reason", "details"};
    yyjson_mut_doc *doc = answer.len == 0 ? NULL : kube_json_new(kube_json_heap());
    yyjson_mut_val *status = object_read(doc, answer);

    buf_append_str(to, "{\"metadata\":{}");
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        yyjson_mut_val *value = kube_json_get(status, kept[i]);

        if (kube_json_is_set(value)) {
            buf_printf(to, ",\"%s\":", kept[i]);
            to->failed = kube_json_write(to, value) != 0 || to->failed;
        }
    }
    buf_printf(to, ",\"code\":%u}", code);
    yyjson_mut_doc_free(doc);
}

static void object_strip(yyjson_mut_val *object)
{
    kube_json_remove(kube_json_get(object, "metadata"), "managedFields");
}

/* Strips each item of a list, or the object in each row of a table. */
static void object_strip_list(yyjson_mut_val *list, const char *member)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *item;

    if (!yyjson_mut_arr_iter_init(list, &iter)) {
        return;
    }
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        object_strip(member == NULL ? item : kube_json_get(item, member));
    }
}

void audit_object_write(struct kvs_view json, struct buf *to)
{
    yyjson_mut_doc *doc = kube_json_new(kube_json_heap());
    yyjson_mut_val *object = object_read(doc, json);

    if (object == NULL) {
        buf_append_view(to, json);
    } else {
        object_strip(object);
        object_strip_list(kube_json_get(object, "items"), NULL);
        object_strip_list(kube_json_get(object, "rows"), "object");
        to->failed = kube_json_write(to, object) != 0 || to->failed;
    }
    yyjson_mut_doc_free(doc);
}
