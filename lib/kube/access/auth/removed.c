#include "kube/access/auth/removed.h"

#include <stdio.h>

#include "kube/access/auth/rbac_int.h"
#include "kube/object/json/fields.h"
#include "kube/object/rest/proxy_user.h"

void kube_removed_fini(struct kube_removed *r)
{
    yyjson_mut_doc_free(r->doc);
    r->doc = NULL;
    r->revision = 0;
}

int kube_removed_set(struct kube_removed *r, const struct kube_item *secret)
{
    yyjson_mut_doc *doc = NULL;

    if (secret != NULL && secret->revision == r->revision) {
        return 0;
    }
    if (secret != NULL && rbac_parse(secret, &doc) != 0) {
        return KVS_E_NOMEM;
    }
    kube_removed_fini(r);
    r->doc = doc;
    r->revision = secret == NULL ? 0 : secret->revision;
    return 0;
}

/* While the cache is being listed again, the old state applies. */
static int removed_refresh(struct kube_removed *r)
{
    const struct kube_item *item = kube_cache_get(r->secrets, VIEW_LITERAL(KUBE_REMOVED_KEY));

    return item == NULL && !r->secrets->loaded ? 0 : kube_removed_set(r, item);
}

static bool removed_is_node(const char *user, struct kvs_view *ret_node)
{
    return user != NULL && (view_cut_prefix(view_str(user), "system:node:", ret_node) ||
                            view_cut_prefix(view_str(user), KUBE_PROXY_USER, ret_node));
}

bool kube_removed_is_node(const char *user)
{
    struct kvs_view node;

    return removed_is_node(user, &node);
}

bool kube_removed_may_apply(const char *user, const char *uid)
{
    return kube_removed_is_node(user) ||
           (uid != NULL && view_starts_with(view_str(uid), KUBE_REMOVED_UID));
}

bool kube_removed_has_node(yyjson_mut_val *secret, struct kvs_view node, const char *uid)
{
    yyjson_mut_val *needed =
        kube_json_get_view(FIELD(JSON_AS(corev1_secret, secret), data).json, node);
    struct kvs_view tag = VIEW_LITERAL("");

    (void)view_cut_prefix(view_str(uid != NULL ? uid : ""), KUBE_REMOVED_UID, &tag);
    return needed != NULL && !view_equal(kube_json_str(needed), tag);
}

int kube_removed_check(struct kube_removed *r, const char *user, const char *uid)
{
    struct kvs_view node = VIEW_LITERAL("");
    struct kvs_view tag = VIEW_LITERAL("");
    bool is_node = removed_is_node(user, &node);
    bool has_tag = uid != NULL && view_cut_prefix(view_str(uid), KUBE_REMOVED_UID, &tag);
    yyjson_mut_val *data;
    char key[64];

    if (!is_node && !has_tag) {
        return 0;
    }
    if (removed_refresh(r) != 0) {
        return KVS_E_NOMEM;
    }
    data = FIELD(JSON_AS(corev1_secret, yyjson_mut_doc_get_root(r->doc)), data).json;
    if (is_node) {
        return kube_removed_has_node(yyjson_mut_doc_get_root(r->doc), node, uid) ? KVS_E_PERMISSION
                                                                                 : 0;
    }
    (void)snprintf(key, sizeof key, "_%.*s", (int)tag.len, (const char *)tag.data);
    return kube_json_get(data, key) == NULL ? 0 : KVS_E_PERMISSION;
}
