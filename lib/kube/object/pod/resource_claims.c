#include "kube/object/pod/resource_claims.h"

#include "base/view.h"
#include "kube/object/json/lists.h"

yyjson_mut_val *kube_claim_find(yyjson_mut_val *list, const char *field, struct kvs_view value)
{
    return kube_json_list_find(list, field, value);
}

bool kube_claim_name_of(yyjson_mut_val *pod, yyjson_mut_val *entry, struct kvs_view *ret_name)
{
    if (kube_json_get_str(entry, "resourceClaimName").len == 0) {
        entry =
            kube_claim_find(kube_json_get(kube_json_get(pod, "status"), "resourceClaimStatuses"),
                            "name", kube_json_get_str(entry, "name"));
    }
    *ret_name = kube_json_get_str(entry, "resourceClaimName");
    return entry != NULL;
}

bool kube_claim_is_used_by(struct kvs_view name, yyjson_mut_val *pod)
{
    yyjson_mut_val *status = kube_json_get(pod, "status");
    const char *field = "resourceClaimName";

    return name.len > 0 &&
           (kube_claim_find(kube_json_get(kube_json_get(pod, "spec"), "resourceClaims"), field,
                            name) != NULL ||
            kube_claim_find(kube_json_get(status, "resourceClaimStatuses"), field, name) != NULL ||
            view_equal(kube_json_get_str(kube_claim_extended_status(pod), field), name));
}

yyjson_mut_val *kube_claim_extended_status(yyjson_mut_val *pod)
{
    return kube_json_get(kube_json_get(pod, "status"), "extendedResourceClaimStatus");
}

bool kube_claim_provides(yyjson_mut_val *pod, struct kvs_view resource)
{
    return kube_claim_find(kube_json_get(kube_claim_extended_status(pod), "requestMappings"),
                           "resourceName", resource) != NULL;
}

yyjson_mut_val *kube_claim_requests(yyjson_mut_val *claim)
{
    return kube_json_get(kube_json_get(kube_json_get(claim, "spec"), "devices"), "requests");
}

yyjson_mut_val *kube_claim_allocation(yyjson_mut_val *claim)
{
    yyjson_mut_val *allocation = kube_json_get(kube_json_get(claim, "status"), "allocation");

    return kube_json_is_set(allocation) ? allocation : NULL;
}

yyjson_mut_val *kube_claim_results(yyjson_mut_val *claim)
{
    return kube_json_get(kube_json_get(kube_claim_allocation(claim), "devices"), "results");
}

yyjson_mut_val *kube_claim_users(yyjson_mut_val *claim)
{
    return kube_json_get(kube_json_get(claim, "status"), "reservedFor");
}

static bool same(yyjson_mut_val *a, yyjson_mut_val *b, const char *field)
{
    return view_equal(kube_json_get_str(a, field), kube_json_get_str(b, field));
}

yyjson_mut_val *kube_claim_find_device(yyjson_mut_val *list, yyjson_mut_val *like)
{
    size_t left = 2 * (size_t)KUBE_CLAIM_DEVICES_MAX; /* bounds the work for invalid claims */

    JSON_EACH(item, list) {
        if (same(item, like, "device") && same(item, like, "pool") && same(item, like, "driver") &&
            same(item, like, "shareID")) {
            return item;
        }
        if (--left == 0) {
            break;
        }
    }
    return NULL;
}

bool kube_claim_user_is_pod(yyjson_mut_val *user)
{
    return kube_json_is(user, "apiGroup", "") && kube_json_is(user, "resource", "pods");
}

bool kube_claim_split(struct kvs_view text, struct kvs_view *ret_before, struct kvs_view *ret_after)
{
    const char *slash = text.len == 0 ? NULL : memchr(text.data, '/', text.len);

    *ret_before = slash == NULL ? VIEW_LITERAL("") : view_between(text.data, slash);
    *ret_after = slash == NULL ? text : view_skip(text, ret_before->len + 1);
    return slash != NULL;
}
