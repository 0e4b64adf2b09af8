/* Delegated authentication and authorization: writes TokenReviews and SubjectAccessReviews for the
 * API server, and reads its responses. The kubelet, the scheduler and the controller managers use
 * it for their ports. Any thread. */
#ifndef KUBE_AUTH_DELEGATED_H
#define KUBE_AUTH_DELEGATED_H

#include "base/buf.h"

struct kube_user;

/* A request to a kubelet, as a verb on nodes/SUBRESOURCE. */
struct kube_delegated_access {
    const char *verb;        /* "get"; "" for a method without an API verb */
    const char *subresource; /* "proxy", "stats", "metrics", "log", "spec" */
};

struct kube_delegated_access kube_delegated_access_of(struct kvs_view method, struct kvs_view path);

/* A narrower subresource that also gives access to `path`: "pods", "healthz", "configz" or NULL. */
const char *kube_delegated_narrow_subresource(struct kvs_view path);

/* A user is represented as in the spec of a SubjectAccessReview: `{"user":"ada","groups":[...]}`.
 * Appends the user of a verified certificate, with the group system:authenticated. */
void kube_delegated_user_of_certificate(struct buf *to,
                                        const char *name,
                                        const char *const *groups,
                                        size_t n_groups);

#define KUBE_DELEGATED_ANONYMOUS                                                                   \
    "{\"user\":\"system:anonymous\",\"groups\":[\"system:unauthenticated\"]}"

/* Appends a TokenReview. */
void kube_delegated_token_review(struct buf *to, struct kvs_view token);

/* Appends the user of a TokenReview response; nothing if the token was not authenticated.
 * KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int kube_delegated_user_of_review(struct buf *to, struct kvs_view review);

/* Appends `user` in the form above. KVS_E_NOMEM. */
KVS_MUST_USE int kube_delegated_user_write(struct buf *to, const struct kube_user *user);

/* Appends a SubjectAccessReview for a request to `node`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_delegated_node_review(struct buf *to,
                                            struct kvs_view user,
                                            const struct kube_delegated_access *access,
                                            const char *node);

/* Does the same for a non-resource path, such as `verb` "get" and `path` "/metrics". */
KVS_MUST_USE int kube_delegated_path_review(struct buf *to,
                                            struct kvs_view user,
                                            const char *verb,
                                            struct kvs_view path);

/* Reads the decision from a SubjectAccessReview response. KVS_E_MALFORMED, KVS_E_NOMEM. */
KVS_MUST_USE int kube_delegated_allowed(struct kvs_view review, bool *ret_allowed);

#endif
