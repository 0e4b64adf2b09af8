#include "kube/control/controllers/taints.h"

#include "base/view.h"
#include "kube/control/controllers/sync.h"

yyjson_mut_val *taint_find(yyjson_mut_val *taints, const char *key, const char *effect)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(taints);
    yyjson_mut_val *taint;

    while ((taint = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_is(taint, "key", key) && kube_json_is(taint, "effect", effect)) {
            return taint;
        }
    }
    return NULL;
}

yyjson_mut_val *taint_make(struct control_sync *s, const char *key, const char *effect)
{
    yyjson_mut_val *taint = edit_new(&s->edit);

    edit_text(&s->edit, taint, "key", view_str(key));
    edit_text(&s->edit, taint, "effect", view_str(effect));
    edit_time(&s->edit, taint, "timeAdded", sync_now_s(s));
    return taint;
}

bool toleration_tolerates(yyjson_mut_val *toleration, yyjson_mut_val *taint)
{
    struct kvs_view effect = kube_json_get_str(toleration, "effect");
    struct kvs_view key = kube_json_get_str(toleration, "key");
    struct kvs_view operator= kube_json_get_str(toleration, "operator");

    if (effect.len > 0 && !view_equal(effect, kube_json_get_str(taint, "effect"))) {
        return false;
    }
    if (key.len > 0 && !view_equal(key, kube_json_get_str(taint, "key"))) {
        return false;
    }
    if (view_equal_str(operator, "Exists")) {
        return true;
    }
    return key.len > 0 && (operator.len == 0 || view_equal_str(operator, "Equal")) &&
           view_equal(kube_json_get_str(toleration, "value"), kube_json_get_str(taint, "value"));
}

int64_t tolerations_seconds(yyjson_mut_val *tolerations, yyjson_mut_val *taint)
{
    yyjson_mut_arr_iter iter = yyjson_mut_arr_iter_with(tolerations);
    yyjson_mut_val *toleration;

    while ((toleration = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (toleration_tolerates(toleration, taint)) {
            int64_t seconds = kube_json_get_int(toleration, "tolerationSeconds", -1);

            return !kube_json_is_set(kube_json_get(toleration, "tolerationSeconds")) ? -1
                   : seconds < 0                                                     ? 0
                                                                                     : seconds;
        }
    }
    return 0;
}
