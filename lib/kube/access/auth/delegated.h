/* Who may ask a kubelet for what: the reviews that it has the API server make. Scheduler and
 * controller managers use them for their ports, too. Any thread. */
#ifndef KUBE_AUTH_DELEGATED_H
#define KUBE_AUTH_DELEGATED_H

#include "base/buf.h"

struct kube_user;

/* What a request is, as nodes/SUBRESOURCE of the API. */
struct kube_delegated_access {
    const char *verb;        /* "get"; "" for methods that the API does not have */
    const char *subresource; /* "proxy", "stats", "metrics", "log", "spec" */
};

struct kube_delegated_access kube_delegated_access_of(struct kvs_view method, struct kvs_view path);

/* Users are kept as what a SubjectAccessReview's spec says of them:
 * `{"user":"ada","groups":[...]}`. This appends that of a certificate, which is authenticated
 * thereby. */
void kube_delegated_user_of_certificate(struct buf *to,
                                        const char *name,
                                        const char *const *groups,
                                        size_t n_groups);

#define KUBE_DELEGATED_ANONYMOUS                                                                   \
    "{\"user\":\"system:anonymous\",\"groups\":[\"system:unauthenticated\"]}"

/* Appends a TokenReview. */
void kube_delegated_token_review(struct buf *to, struct kvs_view token);

/* Appends the user that an answered TokenReview names; nothing if the token is nobody's.
 * KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int kube_delegated_user_of_review(struct buf *to, struct kvs_view review);

/* Appends a user in that form. KVS_E_NOMEM. */
KVS_MUST_USE int kube_delegated_user_write(struct buf *to, const struct kube_user *user);

/* Appends a SubjectAccessReview. Errors likewise. */
KVS_MUST_USE int kube_delegated_node_review(struct buf *to,
                                            struct kvs_view user,
                                            const struct kube_delegated_access *access,
                                            const char *node);

/* The same for a path that is no resource: `verb` "get", `path` "/metrics". */
KVS_MUST_USE int kube_delegated_path_review(struct buf *to,
                                            struct kvs_view user,
                                            const char *verb,
                                            struct kvs_view path);

/* What an answered SubjectAccessReview says. Errors likewise. */
KVS_MUST_USE int kube_delegated_allowed(struct kvs_view review, bool *ret_allowed);

#endif
