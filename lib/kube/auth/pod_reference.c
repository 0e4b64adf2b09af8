/* Which secrets, config maps and claims a pod names. Wherever in a specification they stand, the
 * member says what is named: one table of members instead of the twenty places. */
#include "kube/auth/pod_reference.h"

#include <string.h>

#include "base/view.h"

enum { DEPTH_MAX = 16 }; /* volumes of projections are 6 deep */

static const struct {
    const char *member;
    enum pod_reference kind;
    const char *inner; /* the text within an object, or each of a list; NULL: it is a text */
} references[] = {
    {"secretName", POD_SECRET, NULL},         {"secretRef", POD_SECRET, "name"},
    {"secretKeyRef", POD_SECRET, "name"},     {"nodePublishSecretRef", POD_SECRET, "name"},
    {"secret", POD_SECRET, "name"}, /* of a projection */
    {"imagePullSecrets", POD_SECRET, "name"}, {"configMap", POD_CONFIG_MAP, "name"},
    {"configMapRef", POD_CONFIG_MAP, "name"}, {"configMapKeyRef", POD_CONFIG_MAP, "name"},
    {"claimName", POD_CLAIM, NULL},
};

static bool reference_names(yyjson_mut_val *value, const char *inner, struct kvs_view name)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *item;

    if (inner == NULL) {
        return view_equal(kube_json_str(value), name);
    }
    if (!yyjson_mut_is_arr(value)) {
        return view_equal(kube_json_get_str(value, inner), name);
    }
    (void)yyjson_mut_arr_iter_init(value, &iter);
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (view_equal(kube_json_get_str(item, inner), name)) {
            return true;
        }
    }
    return false;
}

static bool reference_is(yyjson_mut_val *key,
                         yyjson_mut_val *value,
                         enum pod_reference kind,
                         struct kvs_view name)
{
    for (size_t i = 0; i < sizeof references / sizeof references[0]; i++) {
        if (references[i].kind == kind && yyjson_mut_equals_str(key, references[i].member) &&
            reference_names(value, references[i].inner, name)) {
            return true;
        }
    }
    return false;
}

static bool reference_within(yyjson_mut_val *value,
                             enum pod_reference kind,
                             struct kvs_view name,
                             unsigned depth)
{
    yyjson_mut_arr_iter items;
    yyjson_mut_obj_iter members;
    yyjson_mut_val *at;

    if (depth == DEPTH_MAX) {
        return false;
    }
    if (yyjson_mut_arr_iter_init(value, &items)) {
        while ((at = yyjson_mut_arr_iter_next(&items)) != NULL) {
            if (reference_within(at, kind, name, depth + 1)) {
                return true;
            }
        }
    }
    if (yyjson_mut_obj_iter_init(value, &members)) {
        while ((at = yyjson_mut_obj_iter_next(&members)) != NULL) {
            yyjson_mut_val *inner = yyjson_mut_obj_iter_get_val(at);

            if (reference_is(at, inner, kind, name) ||
                reference_within(inner, kind, name, depth + 1)) {
                return true;
            }
        }
    }
    return false;
}

bool pod_refers_to(yyjson_mut_val *spec, enum pod_reference kind, struct kvs_view name)
{
    return name.len > 0 && reference_within(spec, kind, name, 0);
}
