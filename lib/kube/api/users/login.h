/* Tokens of users whom others know: issuers of OpenID Connect, whose keys are fetched and fetched
 * again, and a webhook. The configuration is read again when its file changes.
 *
 *   issuer:  DISCOVERY (where are the keys?) -> KEYS -> known, refreshed now and then
 *                 `----------- failed: again in 10 s ---'
 *
 * Only calls with a token of an issuer wait for that issuer. Loop thread. */
#ifndef KUBE_API_LOGIN_H
#define KUBE_API_LOGIN_H

#include "kube/api/api_int.h"
#include "kube/access/auth/authenticator.h"

struct api_login;

/* Whether the configuration can be used at all, before anything is started. */
KVS_MUST_USE int
api_login_check(const struct kube_login_options *o, const char *issuer, struct kvs_error *error);

/* Errors of files in words in `error`. */
KVS_MUST_USE int api_login_new(struct kube_api *api,
                               const struct kube_api_options *options,
                               struct api_login **ret_login,
                               struct kvs_error *error);
void api_login_free(struct api_login *l); /* NULL is allowed */

/* Whose token it is, if the cluster itself does not know. `ret_user` is in the call's arena.
 * API_WAITS; KVS_E_INVALID: nobody's, and `why` has more about it, or nothing; KVS_E_NOMEM.
 *
 * `audiences` are those asked for, and then those that the token is good for. */
KVS_MUST_USE int api_login_token(struct api_call *c,
                                 struct kvs_view token,
                                 struct kube_token_audiences *audiences,
                                 struct kube_user *ret_user,
                                 struct buf *why);

/* Whether a call without an identity may go on. */
bool api_login_admits_anonymous(const struct api_call *c);

#endif
