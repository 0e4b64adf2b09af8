#include "kube/object/json/zero.h"

#include "base/view.h"

/* The reader of the document has limited its depth. */
bool kube_json_is_zero(yyjson_mut_val *value) /* NOLINT(misc-no-recursion) */
{
    struct kvs_view text = kube_json_str(value);

    JSON_EACH_KEY(key, value) {
        if (!kube_json_is_zero(yyjson_mut_obj_iter_get_val(key))) {
            return false;
        }
    }
    if (yyjson_mut_is_str(value)) {
        return text.len == 0 || view_equal_str(text, "0") || view_equal_str(text, "0s");
    }
    if (yyjson_mut_is_num(value)) {
        return yyjson_mut_get_num(value) == 0;
    }
    return !yyjson_mut_is_true(value) && yyjson_mut_arr_size(value) == 0;
}
