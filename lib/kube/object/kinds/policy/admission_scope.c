#include "kube/object/kinds/policy/admission_scope.h"

#include "base/view.h"
#include "kube/object/json/lists.h"
#include "kube/object/kinds/versions.h"
#include "kube/object/kinds/warn.h"
#include "kube/object/meta/object_meta.h"

#define RESERVED                                                                                   \
    "names ending with \"" ADMISSION_STATIC_SUFFIX "\" are reserved for static manifest-based "    \
    "configurations and cannot be managed via the API"

bool admission_is_review(const struct kube_resource *r)
{
    return r->storage == NULL && view_ends_with(view_str(r->plural), "reviews");
}

bool admission_is_configuration(const struct kube_resource *r)
{
    return r->custom == NULL && strcmp(r->group, "admissionregistration.k8s.io") == 0;
}

bool admission_is_policy(const struct kube_resource *r)
{
    return r->id == KUBE_RES_MUTATING_ADMISSION_POLICY ||
           r->id == KUBE_RES_MUTATING_ADMISSION_POLICY_BINDING ||
           r->id == KUBE_RES_VALIDATING_ADMISSION_POLICY ||
           r->id == KUBE_RES_VALIDATING_ADMISSION_POLICY_BINDING;
}

void admission_check_name(const struct kube_change *change,
                          yyjson_mut_val *object,
                          struct kube_errors *errors)
{
    const struct kube_path metadata = kube_path_root("metadata");
    const struct kube_path path = kube_path_child(&metadata, "name");

    if (kube_gates_is_on(change->gates, KUBE_GATE_ManifestBasedAdmissionControlConfig) &&
        view_ends_with(kube_meta_name(object), ADMISSION_STATIC_SUFFIX)) {
        kube_errors_invalid(errors, &path, kube_bad_string(kube_meta_name(object)), RESERVED);
    }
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
    if (change_since(change, 36) &&
        view_ends_with(kube_meta_name(object), ADMISSION_STATIC_SUFFIX)) {
        warn_say(out, "metadata.name: " RESERVED);
    }
    if (kube_gates_is_on(change->gates, KUBE_GATE_ExcludeAdmissionWebhookVirtualResources)) {
        JSON_EACH(hook, kube_json_get(object, "webhooks")) {
            warn_of_reviews(hook, JSON_INDEX(hook), out);
        }
    }
}
