#include "kube/object/meta/condition.h"

#include "base/view.h"
#include "kube/object/json/edit.h"

yyjson_mut_val *kube_condition_find(yyjson_mut_val *object, const char *type)
{
    yyjson_mut_val *list = kube_json_get(kube_json_get(object, "status"), "conditions");
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *item;

    while ((item = yyjson_mut_arr_iter_next(&it)) != NULL) {
        if (kube_json_is(item, "type", type)) {
            return item;
        }
    }
    return NULL;
}

bool kube_condition_is_true(yyjson_mut_val *object, const char *type)
{
    return kube_json_is(kube_condition_find(object, type), "status", "True");
}

static yyjson_mut_val *condition_append(struct kube_edit *e, yyjson_mut_val *object)
{
    yyjson_mut_val *status = edit_object(e, object, "status");
    yyjson_mut_val *list = kube_json_get(status, "conditions");
    yyjson_mut_val *item = yyjson_mut_obj(e->doc);

    if (!yyjson_mut_is_arr(list)) {
        list = yyjson_mut_arr(e->doc);
        edit_put(e, status, "conditions", list);
    }
    if (e->failed || !yyjson_mut_arr_append(list, item)) {
        e->failed = true;
        return NULL;
    }
    return item;
}

/* Sets a text; an empty one removes the member. */
static void
condition_text(struct kube_edit *e, yyjson_mut_val *item, const char *name, struct kvs_view text)
{
    if (text.len == 0) {
        (void)yyjson_mut_obj_remove_key(item, name);
    } else {
        edit_text(e, item, name, text);
    }
}

int kube_condition_set(yyjson_mut_doc *doc,
                       yyjson_mut_val *object,
                       const struct kube_condition *condition,
                       struct kvs_view now)
{
    struct kube_edit e = {.doc = doc};
    yyjson_mut_val *item = kube_condition_find(object, condition->type);

    if (item == NULL) {
        item = condition_append(&e, object);
    }
    if (e.failed) {
        return KVS_E_NOMEM;
    }
    if (!kube_json_is(item, "status", condition->status)) {
        edit_text(&e, item, "lastTransitionTime", now);
    }
    edit_text(&e, item, "type", view_str(condition->type));
    edit_text(&e, item, "status", view_str(condition->status));
    condition_text(&e, item, "reason",
                   view_str(condition->reason == NULL ? "" : condition->reason));
    condition_text(&e, item, "message", condition->message);
    if (condition->generation != 0) {
        edit_put(&e, item, "observedGeneration", yyjson_mut_sint(doc, condition->generation));
    }
    return e.failed ? KVS_E_NOMEM : 0;
}
