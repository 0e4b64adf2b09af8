#include "kube/access/auth/authorizer.h"

#include "base/alloc.h"
#include "kube/access/auth/authorizer_int.h"
#include "kube/access/auth/policy.h"
#include "kube/access/auth/proxies.h"

int kube_authorizer_new(const struct kube_authorizer_caches *caches,
                        struct kube_authorizer **ret_authorizer)
{
    struct kube_authorizer *a = kvs_calloc(1, sizeof *a);
    int err = KVS_E_NOMEM;

    if (a == NULL) {
        return KVS_E_NOMEM;
    }
    a->caches = *caches;
    a->node_rules = kube_policy_rules("system:node", caches->gates);
    if (a->node_rules != NULL) {
        err = kube_rbac_new(&caches->rbac, &a->rbac);
    }
    if (err != 0) {
        kube_authorizer_free(a);
        return err;
    }
    *ret_authorizer = a;
    return 0;
}

void kube_authorizer_free(struct kube_authorizer *a)
{
    if (a != NULL) {
        kube_rbac_free(a->rbac);
        kvs_free(a->node_rules);
        kvs_free(a);
    }
}

struct kube_rbac *kube_authorizer_rbac(struct kube_authorizer *a)
{
    return a->rbac;
}

/* Reasons of those that have no opinion stand in lines; who allows has the word alone. */
static void reason_add(struct buf *reason, const struct buf *text, bool allowed)
{
    if (reason == NULL) {
        return;
    }
    if (allowed) {
        buf_clear(reason);
    } else if (reason->len > 0 && text->len > 0) {
        buf_append_str(reason, "\n");
    }
    buf_append_view(reason, buf_view(text));
}

bool kube_authorize_node(struct kube_authorizer *a,
                         const struct kube_user *user,
                         const struct kube_access *access,
                         struct buf *reason)
{
    struct kvs_view node;
    struct buf text;
    bool allowed;

    if (!kube_user_node(user, &node)) {
        return kube_proxies_allow(a, user, access);
    }
    buf_init(&text);
    allowed = node_allows(a, node, access, reason == NULL ? NULL : &text);
    if (!allowed && kube_proxies_allow(a, user, access)) {
        allowed = true;
        buf_clear(&text);
    }
    reason_add(reason, &text, allowed);
    buf_fini(&text);
    return allowed;
}

bool kube_authorize_rbac(struct kube_authorizer *a,
                         const struct kube_user *user,
                         const struct kube_access *access,
                         struct buf *reason)
{
    struct buf text;
    bool allowed;

    if (reason == NULL) {
        return kube_rbac_allows(a->rbac, user, access, NULL);
    }
    buf_init(&text);
    allowed = kube_rbac_allows(a->rbac, user, access, &text);
    if (!allowed) { /* what is wrong with the user's bindings */
        buf_clear(&text);
        kube_rbac_explain(a->rbac, user, access->namespace, &text);
    }
    reason_add(reason, &text, allowed);
    buf_fini(&text);
    return allowed;
}

bool kube_authorize(struct kube_authorizer *a,
                    const struct kube_user *user,
                    const struct kube_access *access,
                    struct buf *reason)
{
    return kube_user_in(user, KUBE_GROUP_MASTERS) || kube_authorize_node(a, user, access, reason) ||
           kube_authorize_rbac(a, user, access, reason);
}
