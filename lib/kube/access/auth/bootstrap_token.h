/* Bootstrap tokens, "ID.SECRET", with which nodes join. The Secret kube-system/bootstrap-token-ID,
 * as `kubeadm token create` writes it, holds a token's validity, expiry and groups. It is parsed on
 * each use: such tokens are few and used once. */
#ifndef KUBE_AUTH_BOOTSTRAP_TOKEN_H
#define KUBE_AUTH_BOOTSTRAP_TOKEN_H

#include <stdbool.h>

#include "base/arena.h"
#include "kube/object/cache/cache.h"
#include "kube/object/rest/user.h"
#include "kvstore/err.h"

/* True for six characters, a dot and sixteen characters. No other token has this form. */
bool kube_bootstrap_token_is(struct kvs_view token);

/* The user is in `arena`. KVS_E_INVALID if the token is not valid now; KVS_E_NOMEM. */
KVS_MUST_USE int kube_bootstrap_token_user(struct arena *arena,
                                           const struct kube_cache *secrets,
                                           int64_t now_s,
                                           struct kvs_view token,
                                           struct kube_user *ret_user);

#endif
