/* Who asks, and may they: every call passes here before anything else is said.
 *
 *   proxy's headers, certificate or token -> user -> impersonated user -> may do what the URL says?
 *                         | 401                         | 403                  | 403          -> on
 *
 * Others may have to be asked at each step (users/login.h, users/decide.h); only this call waits
 * then.
 *
 * Loop thread. */
#ifndef KUBE_API_AUTH_H
#define KUBE_API_AUTH_H

#include "kube/api/api_int.h"
#include "kube/access/auth/authenticator.h"
#include "kube/access/auth/authorizer.h"
#include "kube/access/auth/removed.h"

struct api_auth {
    unsigned refs;                            /* the server, and work that goes on without it */
    struct kube_authorizer *authorizer;       /* NULL once the server has gone ... */
    struct kube_authenticator *authenticator; /* ... likewise */
    struct api_login *login;                  /* ... likewise */
    struct api_decisions *decisions;          /* ... likewise */
    struct jwt_key *key; /* of service accounts' tokens; NULL: not made yet, or there are none */
    struct api_signer *signer; /* NULL: none. With one, `key` only verifies, and is replaced */
    bool making_key;
    struct list waiting; /* struct api_key_wait.node */
    struct buf ca;       /* the cluster's, as PEM: for whoever gets a token in a secret */
    const char *issuer;  /* borrowed from the options */
    struct kube_token_options tokens;       /* likewise */
    struct kube_token_audiences audiences;  /* of this server; likewise */
    const struct kube_front_proxy *proxies; /* likewise; NULL: there are none */
    struct kube_token_usage *token_usage;   /* likewise; NULL once the server has gone */
    char issuer_token[64]; /* with which token_issuer.c calls this server; empty: none */
    struct kube_removed removed;
    struct log *log;
};

/* The registry's early caches are loaded. Errors of files in words in `error`; KVS_E_NOMEM. */
KVS_MUST_USE int api_auth_new(const struct kube_api_options *options,
                              struct api_auth **ret_auth,
                              struct kvs_error *error);
/* The server has gone, and the caches may go. NULL is allowed. */
void api_auth_free(struct api_auth *a);
struct api_auth *api_auth_ref(struct api_auth *a);
void api_auth_unref(struct api_auth *a);

/* Opens the key of a file, or has it made meanwhile. Errors as jwt_key_open. */
KVS_MUST_USE int api_key_open(struct api_auth *a,
                              struct loop *loop,
                              const char *private_file,
                              const char *public_file,
                              struct kvs_error *error);

struct api_key_wait {
    struct list node;
    void (*cb)(struct api_key_wait *w);
};

/* Calls `cb` once, when a->key is there or will not be: at once if that is known. */
void api_key_wait(struct api_auth *a, struct api_key_wait *w);

/* Who asks, and for what: sets c->user and c->access. API_WAITS: to be called again. KVS_E_INVALID
 * with `status` set: the call ends there. */
KVS_MUST_USE int api_identify(struct api_call *c, struct kube_status *status);
/* kube_removed_check for the certificate of the call's connection. */
KVS_MUST_USE int api_check_removed(const struct api_call *c);
/* Whether they may. Likewise; with c->failure set instead of `status` if nobody could decide. */
KVS_MUST_USE int api_may(struct api_call *c, struct kube_status *status);

/* Whose token it is, by the cluster's own word or by others'. As api_login_token. */
KVS_MUST_USE int api_authenticate(struct api_call *c,
                                  struct kvs_view token,
                                  struct kube_token_audiences *audiences,
                                  struct kube_user *ret_user,
                                  struct buf *why);

/* Reviews, tokens: requests about users that store nothing. True if the call is one, and is or will
 * be complete. */
bool api_review(struct api_call *c);
void api_token(struct api_call *c);

/* /.well-known/openid-configuration and /openid/v1/jwks: true if the path is one of them, and the
 * call is complete. */
bool api_issuer(struct api_call *c);

bool api_gate_is_on(const struct kube_api *api, enum kube_gate gate);

/* Applies the Impersonate-* headers to c->user. API_WAITS; KVS_E_INVALID with `status` set;
 * KVS_E_NOMEM. */
KVS_MUST_USE int api_impersonate(struct api_call *c, struct kube_status *status);

/* Whether the calling node may get a token for `audience` that is bound to `pod`; empty: the
 * server's own. API_WAITS; KVS_E_INVALID with q->status set; KVS_E_NOMEM. */
KVS_MUST_USE int api_node_audience_check(struct api_call *c,
                                         struct kube_request *q,
                                         yyjson_mut_val *pod,
                                         struct kvs_view audience);

#endif
