#include "kube/control/controllers/condition.h"

#include "base/view.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/json/ring.h"

yyjson_mut_val *condition_find(yyjson_mut_val *status, const char *type)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(kube_json_get(status, "conditions"));
    yyjson_mut_val *condition;

    while ((condition = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_is(condition, "type", type)) {
            return condition;
        }
    }
    return NULL;
}

bool condition_is(yyjson_mut_val *status, const char *type, const char *value)
{
    return kube_json_is(condition_find(status, type), "status", value);
}

void condition_remove(yyjson_mut_val *status, const char *type)
{
    yyjson_mut_val *list = kube_json_get(status, "conditions");
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *condition;

    while ((condition = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_is(condition, "type", type)) {
            ring_remove_item(&iter);
        }
    }
    if (yyjson_mut_arr_size(list) == 0) {
        kube_json_remove(status, "conditions");
    }
}

void condition_put(struct control_sync *s, yyjson_mut_val *status, const struct condition *c)
{
    yyjson_mut_val *old = condition_find(status, c->type);
    yyjson_mut_val *condition = edit_new(&s->edit);
    int64_t since_s =
        kube_json_is(old, "status", c->status) ? kube_json_get_time(old, "lastTransitionTime") : 0;

    edit_text(&s->edit, condition, "type", view_str(c->type));
    edit_text(&s->edit, condition, "status", view_str(c->status));
    if (c->second_time != NULL) {
        edit_time(&s->edit, condition, c->second_time, sync_now_s(s));
    }
    edit_time(&s->edit, condition, "lastTransitionTime", since_s != 0 ? since_s : sync_now_s(s));
    if (c->reason != NULL) {
        edit_text(&s->edit, condition, "reason", view_str(c->reason));
        edit_text(&s->edit, condition, "message", c->message);
    }
    condition_remove(status, c->type);
    edit_append(&s->edit, status, "conditions", condition);
}

void condition_set(struct control_sync *s, yyjson_mut_val *status, const struct condition *c)
{
    yyjson_mut_val *old = condition_find(status, c->type);

    if (old == NULL || !kube_json_is(old, "status", c->status) ||
        !kube_json_is(old, "reason", c->reason == NULL ? "" : c->reason)) {
        condition_put(s, status, c);
    }
}
