/* Who asks: what authentication found out, and all that authorization looks at.
 *
 * A struct of views: it borrows from whoever made it (a connection, a token's claims, an arena).
 * Pure; any thread. */
#ifndef KUBE_USER_H
#define KUBE_USER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/arena.h"
#include "base/attr.h"
#include "kube/object/json/json.h"
#include "kvstore/types.h"

#define KUBE_USER_ANONYMOUS       "system:anonymous"
#define KUBE_GROUP_MASTERS        "system:masters"
#define KUBE_GROUP_NODES          "system:nodes"
#define KUBE_GROUP_AUTHENTICATED  "system:authenticated"
#define KUBE_GROUP_ANYBODY        "system:unauthenticated"
#define KUBE_GROUP_ALL_ACCOUNTS   "system:serviceaccounts"
#define KUBE_SERVICE_ACCOUNT_USER "system:serviceaccount:"

/* Further facts, for webhooks and audit: "authentication.kubernetes.io/pod-name". */
struct kube_user_extra {
    struct kvs_view key;
    const struct kvs_view *values;
    size_t n_values;
};

struct kube_user {
    struct kvs_view name;
    struct kvs_view uid; /* empty: none */
    const struct kvs_view *groups;
    size_t n_groups;
    const struct kube_user_extra *extra;
    size_t n_extra;
};

/* Without an identity. Static. */
const struct kube_user *kube_user_anonymous(void);

bool kube_user_in(const struct kube_user *user, const char *group);

/* Of the user that a service account is: "system:serviceaccount:NAMESPACE:NAME". False for anybody
 * else. Borrows from `name`. */
bool kube_user_service_account(struct kvs_view name,
                               struct kvs_view *ret_namespace,
                               struct kvs_view *ret_name);

/* The groups of such a user, three of them, in `arena`. NULL if out of memory. */
KVS_MUST_USE struct kvs_view *kube_user_account_groups(struct arena *arena,
                                                       struct kvs_view namespace);

/* The name of the node that the user is: "system:node:NAME" in the group of nodes. */
bool kube_user_node(const struct kube_user *user, struct kvs_view *ret_node);

/* All of it in `arena`. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_user_copy(struct arena *arena, const struct kube_user *user, struct kube_user *ret_copy);

/* authentication.k8s.io/v1 UserInfo; NULL if out of memory. Borrows from `user`. */
KVS_MUST_USE yyjson_mut_val *kube_user_json(yyjson_mut_doc *doc, const struct kube_user *user);

#endif
