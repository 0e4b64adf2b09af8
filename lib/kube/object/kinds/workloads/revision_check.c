/* Validation of ControllerRevisions. */
#include "kube/object/kinds/pods/pod_int.h"

void revision_validate(const struct kube_change *change,
                       yyjson_mut_val *object,
                       struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};
    yyjson_mut_val *data = kube_json_get(object, "data");

    check_not_negative(&root, "revision");
    if (change->old == NULL && !yyjson_mut_is_obj(data)) {
        check_need(&root, "data",
                   kube_json_is_set(data) ? "data must be a valid JSON object"
                                          : "data is mandatory");
    }
}

void revision_validate_update(const struct kube_change *change,
                              yyjson_mut_val *object,
                              yyjson_mut_val *old,
                              struct kube_errors *errors)
{
    struct check root = {.change = change, .errors = errors, .object = object};

    check_immutable(&root, old, "data");
}
