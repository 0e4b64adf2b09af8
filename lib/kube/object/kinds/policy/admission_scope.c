#include "kube/object/kinds/policy/admission_scope.h"

#include "base/view.h"
#include "kube/object/json/lists.h"

bool admission_is_review(const struct kube_resource *r)
{
    return r->storage == NULL && view_ends_with(view_str(r->plural), "reviews");
}

/* With a wildcard, a rule is not aimed at the resource. */
static bool rule_names(yyjson_mut_val *rule, const char *member, const char *name)
{
    yyjson_mut_val *list = kube_json_get(rule, member);

    return kube_json_list_has(list, view_str(name)) && !kube_json_list_has(list, view_str("*"));
}

static void warn_of_reviews(yyjson_mut_val *hook, size_t index, struct buf *out)
{
    JSON_EACH(rule, kube_json_get(hook, "rules")) {
        for (size_t i = 0; i < kube_resource_count(); i++) {
            const struct kube_resource *r = kube_resource_at(i);

            if (admission_is_review(r) && rule_names(rule, "apiGroups", r->group) &&
                rule_names(rule, "resources", r->plural)) {
                buf_printf(out,
                           "webhooks[%zu].rules[%zu]: %s.%s is excluded from admission webhooks; "
                           "this rule will have no effect",
                           index, JSON_INDEX(rule), r->plural, r->group);
                buf_append_u8(out, 0);
            }
        }
    }
}

void admission_warn(const struct kube_change *change, yyjson_mut_val *object, struct buf *out)
{
    if (kube_gates_is_on(change->gates, KUBE_GATE_ExcludeAdmissionWebhookVirtualResources)) {
        JSON_EACH(hook, kube_json_get(object, "webhooks")) {
            warn_of_reviews(hook, JSON_INDEX(hook), out);
        }
    }
}
