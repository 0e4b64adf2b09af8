/* Parses a Secret of type bootstrap.kubernetes.io/token, as `kubeadm token create` writes it. Used
 * by the API server, which accepts such tokens, and by the controllers that manage them. Pure. */
#ifndef KUBE_AUTH_BOOTSTRAP_SECRET_H
#define KUBE_AUTH_BOOTSTRAP_SECRET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kvstore/err.h"

#define KUBE_BOOTSTRAP_SECRET_TYPE "bootstrap.kubernetes.io/token"
#define KUBE_BOOTSTRAP_SECRET_NAME "bootstrap-token-" /* followed by the token's id */

enum { KUBE_BOOTSTRAP_ID_LEN = 6, KUBE_BOOTSTRAP_KEY_LEN = 16 };

/* The token is "ID.KEY". */
struct kube_bootstrap_secret {
    struct kvs_view id; /* empty unless the Secret is named after it */
    struct kvs_view key;
    struct kvs_view groups; /* the bearer's extra groups, comma-separated */
    int64_t expires_s;      /* since 1970; INT64_MAX: never; 0: invalid, so expired */
    bool authenticates;
    bool signs; /* cluster-info, which joining nodes use to verify the cluster */
};

/* True if `text` has only a-z, 0-9 and the characters of `more`. */
bool kube_bootstrap_text_is(struct kvs_view text, const char *more);

/* `secret` must be of that type. Values are in `arena`; missing ones are empty. KVS_E_NOMEM. */
KVS_MUST_USE int kube_bootstrap_secret_read(struct arena *arena,
                                            yyjson_mut_val *secret,
                                            struct kube_bootstrap_secret *ret_secret);

#endif
