/* What the node authorizer and the policy share with the authorizer. */
#ifndef KUBE_AUTH_AUTHORIZER_INT_H
#define KUBE_AUTH_AUTHORIZER_INT_H

#include "kube/access/auth/authorizer.h"

struct kube_authorizer {
    struct kube_authorizer_caches caches;
    struct kube_rbac *rbac;
    struct rbac_rules *node_rules; /* of role system:node, for what is not a matter of one node */
};

/* May the node `node` do it? `reason` as with kube_authorize. */
bool node_allows(struct kube_authorizer *a,
                 struct kvs_view node,
                 const struct kube_access *access,
                 struct buf *reason);

#endif
