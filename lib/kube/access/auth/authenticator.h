/* Who bears this token? Tokens of the file first, then those of service accounts, which have to be
 * signed by the cluster's key, meant for this audience, within their time, and bound to objects
 * that still exist; tokens of nodes that join, if they are allowed. Client certificates are checked
 * with the connection (loop/tls.h).
 *
 * A signature is checked once: the token is remembered, so a further request with it costs a few
 * look-ups. What can end a token before its time is looked at each time.
 *
 * One thread, that of the caches. */
#ifndef KUBE_AUTH_AUTHENTICATOR_H
#define KUBE_AUTH_AUTHENTICATOR_H

#include "base/clock.h"
#include "kube/access/auth/account_token.h"
#include "kube/access/auth/jwt.h"
#include "kube/access/auth/secret_token.h"
#include "kube/object/cache/cache.h"
#include "kvstore/err.h"

struct kube_authenticator;

/* What a token review tells besides the user. */
struct kube_token_audiences {
    const struct kvs_view *at; /* in: asked for; none: the server's own. Out: those that it has */
    size_t n;
};

struct kube_authenticator_options {
    const struct clock *clock;
    const struct jwt_key *key; /* NULL: no service accounts */
    const char *issuer;
    const char *const *other_issuers; /* whose tokens are accepted, too */
    size_t n_other_issuers;
    struct kube_token_audiences audiences; /* of this server; none: `issuer` */
    const char *token_file;                /* NULL: none */
    bool bootstrap_tokens;                 /* of nodes that join (bootstrap_token.h) */
    struct kube_cache *accounts;
    struct kube_cache *pods;
    struct kube_cache *secrets;
    struct kube_cache *nodes;
};

/* Borrows what the options point to. Errors of the token file, in words in `error`. */
KVS_MUST_USE int kube_authenticator_new(const struct kube_authenticator_options *options,
                                        struct kube_authenticator **ret_authenticator,
                                        struct kvs_error *error);
/* The key was not there at first. Borrows. */
void kube_authenticator_set_key(struct kube_authenticator *a, const struct jwt_key *key);
/* NULL is allowed. */
void kube_authenticator_free(struct kube_authenticator *a);

/* Leaves of what is asked for, or else of `own`, what a token is meant for: `has`. In
 * `arena`. KVS_E_INVALID: nothing, and `audiences` stays as it was; KVS_E_NOMEM. */
KVS_MUST_USE int kube_token_audiences_meet(struct arena *arena,
                                           const struct kube_token_audiences *own,
                                           const struct kvs_view *has,
                                           size_t n_has,
                                           struct kube_token_audiences *audiences);

/* The user is in `arena`. `audiences` may be NULL: this server's. KVS_E_INVALID if the token is
 * nobody's; KVS_E_NOMEM. `use` comes zeroed, and is set for a token in a secret, also if that is
 * refused. */
KVS_MUST_USE int kube_authenticate(struct kube_authenticator *a,
                                   struct arena *arena,
                                   struct kvs_view token,
                                   struct kube_token_audiences *audiences,
                                   struct kube_token_use *use,
                                   struct kube_user *ret_user);

#endif
