/* External authentication of tokens, by OpenID Connect issuers and by a webhook. The configuration
 * is reloaded when its file changes.
 *
 *   issuer:  DISCOVERY (where are the keys?) -> KEYS -> known, refreshed periodically
 *                 `----------- failed: again in 10 s ---'
 *
 * Only calls with a token of an issuer wait for that issuer. Loop thread. */
#ifndef KUBE_API_LOGIN_H
#define KUBE_API_LOGIN_H

#include "kube/api/api_int.h"
#include "kube/access/auth/authenticator.h"

struct api_login;

/* Validates the configuration without starting anything. */
KVS_MUST_USE int api_login_check(const struct kube_login_options *o,
                                 const struct kube_gates *gates,
                                 const char *issuer,
                                 struct kvs_error *error);

/* File errors are described in `error`. */
KVS_MUST_USE int api_login_new(struct kube_api *api,
                               const struct kube_api_options *options,
                               struct api_login **ret_login,
                               struct kvs_error *error);
void api_login_free(struct api_login *l); /* NULL is allowed */

/* Appends the metrics of fetching the issuers' keys. */
void api_login_metrics(const struct api_login *l, struct buf *to);

/* Authenticates a token that the cluster itself does not know. `ret_user` is in the call's arena.
 * API_WAITS; KVS_E_INVALID: not authenticated, and `why` may have a reason; KVS_E_NOMEM.
 *
 * `audiences` are the requested ones on entry, and those that the token is valid for on return. */
KVS_MUST_USE int api_login_token(struct api_call *c,
                                 struct kvs_view token,
                                 struct kube_token_audiences *audiences,
                                 struct kube_user *ret_user,
                                 struct buf *why);

/* True if the call may be anonymous. */
bool api_login_admits_anonymous(const struct api_call *c);

#endif
