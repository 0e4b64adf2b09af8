/* What a token of a service account says: whose it is, for whom and until when, and to which
 * objects it is bound. With these gone (or others of the same name in their place) it is worth
 * nothing.
 *
 * Pure; any thread. */
#ifndef KUBE_AUTH_ACCOUNT_TOKEN_H
#define KUBE_AUTH_ACCOUNT_TOKEN_H

#include "kube/object/rest/user.h"

/* An object by name and uid; an empty name: none. */
struct kube_token_object {
    struct kvs_view name;
    struct kvs_view uid;
};

struct kube_account_token {
    /* The format of tokens in secrets: it has only namespace, account and the secret's name. */
    bool is_legacy;
    struct kvs_view issuer;
    const struct kvs_view *audiences;
    size_t n_audiences;
    int64_t issued_s; /* since 1970 */
    int64_t not_before_s;
    int64_t expires_s;
    int64_t warn_after_s; /* when it would have expired had it not been extended; 0; not read */
    struct kvs_view id;   /* of the token */
    struct kvs_view namespace;
    struct kube_token_object account;
    struct kube_token_object pod; /* bound to at most one of these ... */
    struct kube_token_object secret;
    struct kube_token_object node; /* ... or, with a pod, where that was */
};

/* Appends the payload. Out of memory marks the buffer. */
void kube_account_token_write(const struct kube_account_token *token, struct buf *to);

/* From a payload whose signature holds. What is returned is in `arena`. KVS_E_INVALID if it is not
 * of a service account; KVS_E_NOMEM. */
KVS_MUST_USE int kube_account_token_read(struct arena *arena,
                                         struct kvs_view payload,
                                         struct kube_account_token *ret_token);

/* The user that the token makes of its bearer, in `arena`; borrows from `token`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_account_token_user(struct arena *arena,
                                         const struct kube_account_token *token,
                                         struct kube_user *ret_user);

#endif
