#include "kube/object/codec/null_times.h"

#include <string.h>

#include "base/view.h"
#include "kube/object/schema/schema.h"
#include "kube/schema_sizes.h"

#define MEMBER "creationTimestamp"

bool kube_null_times_occur(struct kvs_view json)
{
    static const char text[] = "\"" MEMBER "\":null";

    return json.len > 0 && memmem(json.data, json.len, text, sizeof text - 1) != NULL;
}

/* In the order of the type's fields. */
static bool insert(yyjson_mut_doc *doc, yyjson_mut_val *metadata)
{
    const struct kube_message *m = kube_message_at(KUBE_MESSAGE_META_V1_OBJECTMETA);
    int pos = kube_field_find(m, VIEW_LITERAL(MEMBER), 0);
    size_t at = 0;

    JSON_EACH_KEY(key, metadata) {
        at += kube_field_find(m, kube_json_str(key), 0) < pos;
    }
    return yyjson_mut_obj_insert(metadata, yyjson_mut_str(doc, MEMBER), yyjson_mut_null(doc), at);
}

static bool set_in_metadata(yyjson_mut_doc *doc, yyjson_mut_val *metadata, bool present)
{
    yyjson_mut_val *time = yyjson_mut_obj_get(metadata, MEMBER);

    if (!present && yyjson_mut_is_null(time)) {
        (void)yyjson_mut_obj_remove_key(metadata, MEMBER);
    }
    return !present || time != NULL || insert(doc, metadata);
}

/* Every template has amounts, so other types need no visit. */
static bool
set_in(yyjson_mut_doc *doc, const struct kube_message *m, yyjson_mut_val *value, bool present)
{
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(value);
    yyjson_mut_val *next;
    bool ok = true;

    if (m == kube_message_at(KUBE_MESSAGE_META_V1_OBJECTMETA) && yyjson_mut_is_obj(value)) {
        return set_in_metadata(doc, value, present);
    }
    if (m == NULL || (m->flags & KUBE_MESSAGE_HAS_AMOUNTS) == 0) {
        return true;
    }
    while (ok && (next = yyjson_mut_arr_iter_next(&items)) != NULL) {
        ok = set_in(doc, m, next, present);
    }
    while (ok && (next = yyjson_mut_obj_iter_next(&members)) != NULL) {
        int pos = kube_field_find(m, kube_json_str(next), 0);

        ok = pos < 0 || set_in(doc, kube_field_message(kube_field_flat(m, (size_t)pos)),
                               yyjson_mut_obj_iter_get_val(next), present);
    }
    return ok;
}

int kube_null_times_set(yyjson_mut_doc *doc, yyjson_mut_val *object, bool present)
{
    const struct kube_kind *kind = kube_kind_find_api(kube_json_get_str(object, "apiVersion"),
                                                      kube_json_get_str(object, "kind"));

    return kind == NULL || set_in(doc, kube_kind_message(kind), object, present) ? 0 : KVS_E_NOMEM;
}
