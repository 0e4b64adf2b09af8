#include "kube/control/controllers/policy/policy_status.h"

#include "base/view.h"
#include "kube/object/cel/policy_check.h"
#include "kube/control/runner/catalog.h"
#include "kube/object/meta/object_meta.h"

static const char policies[] = "validatingadmissionpolicies";
static const char definitions[] = "customresourcedefinitions";

static void policy_status_sync(struct control_sync *s, struct kvs_view name)
{
    const struct kube_item *item = control_item(s->control, policies, view_make("", 0), name);
    yyjson_mut_val *policy = control_read(s, item);
    yyjson_mut_val *checking;
    yyjson_mut_val *status;

    if (policy == NULL ||
        kube_meta_generation(policy) <=
            kube_json_get_int(kube_json_get(policy, "status"), "observedGeneration", 0)) {
        return;
    }
    /* A generation is checked only once, so kinds that were defined before it must be known. */
    if (!control_has_seen(s, control_cache(s->control, definitions), item->revision)) {
        return;
    }
    status = edit_object(&s->edit, policy, "status");
    checking = edit_new(&s->edit);
    if (kube_cel_policy_check(kube_json_get(policy, "spec"), control_catalog(s->control), &s->edit,
                              checking) != 0) {
        s->edit.failed = true;
        return;
    }
    edit_int(&s->edit, status, "observedGeneration", kube_meta_generation(policy));
    edit_put(&s->edit, status, "typeChecking", checking);
    (void)control_update(s, policies, "status", policy);
}

static const struct control_watch policy_status_watches[] = {
    {policies, control_map_self},
    {definitions, control_map_none},
    {NULL, NULL},
};

const struct controller controller_policy_status = {
    .name = "validatingadmissionpolicy-status",
    .watches = policy_status_watches,
    .sync = policy_status_sync,
};
