/* Tokens with which a node joins, "ID.SECRET": a Secret kube-system/bootstrap-token-ID says whether
 * they are good, how long, and which groups they give, as `kubeadm token create` writes it. Read
 * anew each time: such tokens are few and used once. */
#ifndef KUBE_AUTH_BOOTSTRAP_TOKEN_H
#define KUBE_AUTH_BOOTSTRAP_TOKEN_H

#include <stdbool.h>

#include "base/arena.h"
#include "kube/object/cache/cache.h"
#include "kube/object/rest/user.h"
#include "kvstore/err.h"

/* Six characters, a dot, sixteen: no other token looks like this. */
bool kube_bootstrap_token_is(struct kvs_view token);

/* The user is in `arena`. KVS_E_INVALID if the token is nobody's now; KVS_E_NOMEM. */
KVS_MUST_USE int kube_bootstrap_token_user(struct arena *arena,
                                           const struct kube_cache *secrets,
                                           int64_t now_s,
                                           struct kvs_view token,
                                           struct kube_user *ret_user);

#endif
