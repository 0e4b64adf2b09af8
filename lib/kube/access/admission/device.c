/* Admin access reaches devices that others are using, so the namespace has to be labelled for it.
 * This is not a plugin and cannot be disabled. */
#include "kube/access/admission/admission_int.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"

#define ADMIN_LABEL "resource.kubernetes.io/admin-access"

/* The index of the first request or result with admin access; SIZE_MAX if there is none. */
static size_t admin_index(yyjson_mut_val *list)
{
    size_t i = 0;

    JSON_EACH(item, list) {
        if (kube_json_get_bool(item, "adminAccess") ||
            kube_json_get_bool(kube_json_get(item, "exactly"), "adminAccess")) {
            return i;
        }
        i++;
    }
    return SIZE_MAX;
}

static void admin_check(struct kube_admission *a, const char *list, size_t index)
{
    struct kube_path root = kube_path_root(list);
    struct kube_path item = kube_path_index(&root, index);
    struct kube_path path = kube_path_child(&item, "adminAccess");
    struct kube_errors errors;

    if (index == SIZE_MAX ||
        kube_json_is(
            kube_meta_labels(admit_find(a, KUBE_RES_NAMESPACE, view_str(""), a->route->namespace)),
            ADMIN_LABEL, "true")) {
        return;
    }
    kube_errors_init(&errors);
    kube_errors_forbidden(&errors, &path,
                          "admin access to devices requires the `" ADMIN_LABEL
                          ": true` label on the containing namespace");
    a->err = kube_errors_result(&errors);
    a->stale = true;
    kube_status_invalid(a->status, a->route->resource, view_str(admit_text(a, admit_name(a))),
                        &errors);
    kube_errors_fini(&errors);
}

void admit_device_admin(struct kube_admission *a)
{
    bool is_template = admit_is(a, KUBE_RES_RESOURCE_CLAIM_TEMPLATE);

    if (!is_template && a->route->resource->id != KUBE_RES_RESOURCE_CLAIM) {
        return;
    }
    if (a->operation == KUBE_OPERATION_CREATE) {
        admin_check(a, "spec.devices.requests",
                    admin_index(kube_claim_requests(is_template ? kube_json_get(a->object, "spec")
                                                                : a->object)));
    } else if (admin_index(kube_claim_results(a->old)) == SIZE_MAX) {
        admin_check(a, "status.allocation.devices.results",
                    admin_index(kube_claim_results(a->object)));
    }
}
