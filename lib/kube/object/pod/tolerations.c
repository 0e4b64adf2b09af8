#include "kube/object/pod/tolerations.h"

#include "kube/object/json/json.h"

enum kube_effect kube_effect_parse(struct kvs_view text)
{
    if (text.len == 0) {
        return KUBE_EFFECT_ANY;
    }
    if (view_equal_str(text, "NoSchedule")) {
        return KUBE_EFFECT_NO_SCHEDULE;
    }
    if (view_equal_str(text, "PreferNoSchedule")) {
        return KUBE_EFFECT_PREFER_NO_SCHEDULE;
    }
    return view_equal_str(text, "NoExecute") ? KUBE_EFFECT_NO_EXECUTE : KUBE_EFFECT_UNKNOWN;
}

struct kube_taint kube_taint_read(yyjson_mut_val *object)
{
    return (struct kube_taint){.key = kube_json_get_str(object, "key"),
                               .value = kube_json_get_str(object, "value"),
                               .effect = kube_effect_parse(kube_json_get_str(object, "effect"))};
}

bool kube_toleration_read(yyjson_mut_val *object, struct kube_toleration *ret_toleration)
{
    struct kvs_view op = kube_json_get_str(object, "operator");

    ret_toleration->taint = kube_taint_read(object);
    ret_toleration->any_value = view_equal_str(op, "Exists");
    return ret_toleration->any_value || op.len == 0 || view_equal_str(op, "Equal");
}

yyjson_mut_val *kube_tolerations_find(yyjson_mut_val *tolerations, const struct kube_taint *taint)
{
    JSON_EACH(object, tolerations) {
        struct kube_toleration toleration;

        if (kube_toleration_read(object, &toleration) &&
            kube_toleration_matches(&toleration, taint)) {
            return object;
        }
    }
    return NULL;
}
