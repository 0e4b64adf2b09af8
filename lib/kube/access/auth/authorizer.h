/* The decision: may this user do that? In order, the first that says yes:
 *
 *     system:masters       everything, whatever the roles say: nobody can lock themselves out
 *     nodes                what a kubelet needs, of its own node's pods only (node.c)
 *     RBAC                 roles and bindings (rbac.h)
 *
 * One thread, that of the caches. */
#ifndef KUBE_AUTH_AUTHORIZER_H
#define KUBE_AUTH_AUTHORIZER_H

#include "kube/access/auth/rbac.h"
#include "kube/object/schema/gates.h"

struct kube_authorizer;

struct kube_authorizer_caches {
    const struct kube_gates *gates;
    struct kube_rbac_caches rbac;
    struct kube_cache *pods; /* what a node's pods refer to is the node's to read */
    struct kube_cache *volumes;
    struct kube_cache *slices;
    struct kube_cache *attachments;
    struct kube_cache *nodes;            /* may be NULL */
    struct kube_cache *pod_certificates; /* likewise */
};

/* The caches outlive it. All but that of pods are loaded. KVS_E_NOMEM. */
KVS_MUST_USE int kube_authorizer_new(const struct kube_authorizer_caches *caches,
                                     struct kube_authorizer **ret_authorizer);
/* NULL is allowed. */
void kube_authorizer_free(struct kube_authorizer *a);

struct kube_rbac *kube_authorizer_rbac(struct kube_authorizer *a);

/* True if a node's pods may decide about this access. */
bool kube_authorizer_reads_pods(const struct kube_access *access);

/* The same by one of them alone. `reason` (may be NULL) is appended to. */
bool kube_authorize_node(struct kube_authorizer *a,
                         const struct kube_user *user,
                         const struct kube_access *access,
                         struct buf *reason);
bool kube_authorize_rbac(struct kube_authorizer *a,
                         const struct kube_user *user,
                         const struct kube_access *access,
                         struct buf *reason);

/* `reason` (may be NULL, else it is empty) gets why, or why not, if there is more to say. */
bool kube_authorize(struct kube_authorizer *a,
                    const struct kube_user *user,
                    const struct kube_access *access,
                    struct buf *reason);

#endif
