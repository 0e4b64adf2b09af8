/* The devices of a class with an extendedResourceName also count as that extended resource, so a
 * ResourceClaim cannot get around its quota. */
#include "kube/access/admission/quota.h"
#include "kube/object/meta/object_meta.h"
#include "kube/object/pod/resource_claims.h"

static yyjson_mut_val *
cached(struct kube_edit *e, const struct kube_cache *cache, struct kvs_view key)
{
    const struct kube_item *item = cache == NULL ? NULL : kube_cache_get(cache, key);

    return item == NULL ? NULL : edit_json(e, kube_item_json(item));
}

static bool has_sibling(const struct kube_cache *claims, yyjson_mut_val *claim, struct kvs_view pod)
{
    struct kvs_view namespace = kube_meta_namespace(claim);
    struct kube_keymap_at at = kube_cache_seek(claims, namespace);
    const struct kube_item *item;

    while ((item = kube_cache_next(claims, &at, namespace)) != NULL) {
        if (view_equal(item->owner.uid, pod) && !view_equal(item->name, kube_meta_name(claim)) &&
            memmem(kube_item_json(item).data, item->json.len, KUBE_CLAIM_EXTENDED,
                   sizeof KUBE_CLAIM_EXTENDED - 1) != NULL) {
            return true;
        }
    }
    return false;
}

/* What the pod has been charged, if this is the one claim for its extended resources. */
static struct kube_amounts prepaid(struct kube_edit *e,
                                   struct arena *arena,
                                   const struct kube_quota_caches *caches,
                                   yyjson_mut_val *claim)
{
    yyjson_mut_val *owner = kube_meta_controller(claim);
    yyjson_mut_val *pod = NULL;
    struct kvs_view named;

    if (kube_json_is(kube_meta_annotations(claim), KUBE_CLAIM_EXTENDED, "true")) {
        pod = cached(e, caches->pods,
                     arena_printf(arena, "%.*s/%.*s", PRINT_VIEW(kube_meta_namespace(claim)),
                                  PRINT_VIEW(kube_json_get_str(owner, "name"))));
    }
    named = kube_json_get_str(kube_claim_extended_status(pod), "resourceClaimName");
    if (pod == NULL || !view_equal(kube_meta_uid(pod), kube_json_get_str(owner, "uid")) ||
        (named.len > 0 ? !view_equal(named, kube_meta_name(claim))
                       : has_sibling(caches->claims, claim, kube_meta_uid(pod)))) {
        return kube_amounts_make(arena);
    }
    return kube_quota_usage(arena, NULL, kube_resource_of(KUBE_RES_POD), pod, 0);
}

static void charge(struct kube_amounts *usage,
                   const struct kube_amounts *paid,
                   struct kvs_view name,
                   struct kube_quantity count)
{
    const struct kube_amount *already = kube_amounts_find(paid, name);

    usage->failed = usage->failed || name.data == NULL;
    for (size_t i = 0; i < usage->n; i++) {
        if (view_equal(usage->items[i].name, name)) { /* two classes provide it */
            kube_quantity_add(&usage->items[i].value, &count);
            return;
        }
    }
    if (already != NULL) {
        count.nano = count.nano > already->value.nano ? count.nano - already->value.nano : 0;
    }
    kube_amounts_add(usage, name, count);
}

void kube_quota_add_extended(struct kube_edit *e,
                             const struct kube_quota_caches *caches,
                             yyjson_mut_val *claim,
                             struct kube_amounts *usage)
{
    struct kube_amounts paid = prepaid(e, usage->arena, caches, claim);

    for (size_t i = 0, n = usage->n; i < n; i++) {
        struct kvs_view class = usage->items[i].name;
        struct kvs_view resource;

        if (!view_ends_with(class, KUBE_QUOTA_DEVICES)) {
            continue;
        }
        class.len -= strlen(KUBE_QUOTA_DEVICES);
        resource = kube_json_get_str(kube_json_get(cached(e, caches->classes, class), "spec"),
                                     "extendedResourceName");
        if (resource.len > 0) {
            charge(usage, &paid, arena_printf(usage->arena, "requests.%.*s", PRINT_VIEW(resource)),
                   usage->items[i].value);
            charge(usage, &paid,
                   arena_printf(usage->arena, "requests." KUBE_CLASS_RESOURCE_PREFIX "%.*s",
                                PRINT_VIEW(class)),
                   usage->items[i].value);
        }
    }
    usage->failed = usage->failed || paid.failed;
    kube_amounts_sort(usage);
}
