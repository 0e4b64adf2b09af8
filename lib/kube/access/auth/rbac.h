/* RBAC: who may do what, by roles and their bindings.
 *
 * An index over four caches, kept by their events: who is asked about is looked up, not searched
 * for, so an answer costs about a microsecond however many bindings there are.
 *
 *     user, groups --> subject (in a namespace, or cluster-wide) --> bindings --> role --> rules
 *
 * Roles with an aggregation rule allow what the cluster roles allow that it selects, as these are
 * now; their own `rules`, which a controller writes for people to read, are not looked at.
 *
 * One thread, that of the caches. */
#ifndef KUBE_AUTH_RBAC_H
#define KUBE_AUTH_RBAC_H

#include "kube/access/auth/access.h"
#include "kube/access/auth/rule.h"
#include "kube/object/cache/cache.h"

struct kube_rbac;

struct kube_rbac_caches {
    struct kube_cache *roles;
    struct kube_cache *cluster_roles;
    struct kube_cache *role_bindings;
    struct kube_cache *cluster_role_bindings;
};

/* The caches are loaded, and outlive it. KVS_E_NOMEM. */
KVS_MUST_USE int kube_rbac_new(const struct kube_rbac_caches *caches, struct kube_rbac **ret_rbac);
/* NULL is allowed. */
void kube_rbac_free(struct kube_rbac *r);

/* `why` (may be NULL) gets `RBAC: allowed by RoleBinding "r/ns" of Role "r" to User "alice"`. */
bool kube_rbac_allows(struct kube_rbac *r,
                      const struct kube_user *user,
                      const struct kube_access *access,
                      struct buf *why);

/* Why nothing was allowed, if there is more to it than missing permissions: bindings of the user
 * that name roles which do not exist. Appends `RBAC: role.rbac.authorization.k8s.io "x" not found`,
 * or nothing. */
void kube_rbac_explain(struct kube_rbac *r,
                       const struct kube_user *user,
                       struct kvs_view namespace,
                       struct buf *to);

/* A measure of the work of all calls of kube_rbac_allows: the sizes of the roles that they
 * searched. */
uint64_t kube_rbac_searched_bytes(const struct kube_rbac *r);

/* Calls `fn` with the rules of every binding of the user that holds in `namespace`. */
typedef void kube_rbac_rules_fn(void *ctx, const struct rbac_rules *rules);
void kube_rbac_each(struct kube_rbac *r,
                    const struct kube_user *user,
                    struct kvs_view namespace,
                    kube_rbac_rules_fn *fn,
                    void *ctx);

/* What a binding in `namespace` (empty: cluster-wide) to this role gives: calls `fn` with its
 * rules. False if there is no such role. */
bool kube_rbac_role(struct kube_rbac *r,
                    struct kvs_view kind,
                    struct kvs_view namespace,
                    struct kvs_view name,
                    kube_rbac_rules_fn *fn,
                    void *ctx);

#endif
