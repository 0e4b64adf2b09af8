#include "kube/access/auth/proxies.h"

#include "kube/access/auth/authorizer_int.h"
#include "kube/access/auth/rbac_int.h"
#include "kube/object/json/fields.h"
#include "kube/object/rest/proxy_user.h"

static yyjson_mut_val *annotation(yyjson_mut_val *node, const char *name)
{
    return kube_json_get(FIELD(JSON_AS(corev1_node, node), metadata, annotations).json, name);
}

bool kube_proxies_has_old_release(yyjson_mut_val *node)
{
    yyjson_mut_val *generation = annotation(node, KUBE_PROXIES_GENERATION);

    return generation != NULL && !view_starts_with(kube_json_str(generation), "+");
}

static bool shares_identity(struct kube_authorizer *a, struct kvs_view name)
{
    const struct kube_item *item =
        a->caches.nodes == NULL ? NULL : kube_cache_get(a->caches.nodes, name);
    yyjson_mut_doc *doc = NULL;
    bool shares = item != NULL && rbac_parse(item, &doc) == 0 &&
                  (kube_proxies_has_old_release(yyjson_mut_doc_get_root(doc)) ||
                   annotation(yyjson_mut_doc_get_root(doc), KUBE_PROXIES_SHARED) != NULL);

    yyjson_mut_doc_free(doc);
    return shares;
}

bool kube_proxies_allow(struct kube_authorizer *a,
                        const struct kube_user *user,
                        const struct kube_access *access)
{
    const struct kvs_view group = VIEW_LITERAL(KUBE_PROXY_GROUP);
    const struct kube_user proxy = {
        .name = VIEW_LITERAL(KUBE_PROXY_USER), .groups = &group, .n_groups = 1};
    struct kvs_view node;

    if (kube_user_proxy(user, &node)) {
        return access->is_resource && view_equal_str(access->verb, "patch") &&
               access->group.len == 0 && view_equal_str(access->resource, "nodes") &&
               access->sub.len == 0 && view_equal(access->name, node);
    }
    return kube_user_node(user, &node) &&
           (view_equal_str(access->verb, "list") || view_equal_str(access->verb, "watch")) &&
           kube_rbac_allows(a->rbac, &proxy, access, NULL) && shares_identity(a, node);
}
