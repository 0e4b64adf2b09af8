/* What a Secret of the type bootstrap.kubernetes.io/token says, as `kubeadm token create` writes
 * it: for the API server, which takes such tokens, and the controllers that look after them. Pure.
 */
#ifndef KUBE_AUTH_BOOTSTRAP_SECRET_H
#define KUBE_AUTH_BOOTSTRAP_SECRET_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kvstore/err.h"

#define KUBE_BOOTSTRAP_SECRET_TYPE "bootstrap.kubernetes.io/token"
#define KUBE_BOOTSTRAP_SECRET_NAME "bootstrap-token-" /* and the token's id */

enum { KUBE_BOOTSTRAP_ID_LEN = 6, KUBE_BOOTSTRAP_KEY_LEN = 16 };

/* The token is "ID.KEY". */
struct kube_bootstrap_secret {
    struct kvs_view id; /* empty unless the Secret is named after it */
    struct kvs_view key;
    struct kvs_view groups; /* further ones of who bears it, with commas between them */
    int64_t expires_s;      /* since 1970; INT64_MAX: never; 0: not readable, so it is over */
    bool authenticates;
    bool signs; /* the cluster's description: how who joins knows the cluster */
};

/* Only a-z and 0-9, and the characters of `more`. */
bool kube_bootstrap_text_is(struct kvs_view text, const char *more);

/* `secret` is of that type. What is said is in `arena`, what is not is empty. KVS_E_NOMEM. */
KVS_MUST_USE int kube_bootstrap_secret_read(struct arena *arena,
                                            yyjson_mut_val *secret,
                                            struct kube_bootstrap_secret *ret_secret);

#endif
