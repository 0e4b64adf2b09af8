#include "kube/control/controllers/nodes/taints.h"

#include "base/view.h"
#include "kube/control/controllers/sync.h"
#include "kube/object/pod/tolerations.h"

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

int64_t tolerations_seconds(yyjson_mut_val *tolerations, yyjson_mut_val *taint)
{
    const struct kube_taint parsed = kube_taint_read(taint);
    yyjson_mut_val *toleration = kube_tolerations_find(tolerations, &parsed);
    int64_t seconds = kube_json_get_int(toleration, "tolerationSeconds", 0);

    if (toleration == NULL || seconds < 0) {
        return 0;
    }
    return kube_json_is_set(kube_json_get(toleration, "tolerationSeconds")) ? seconds : -1;
}
