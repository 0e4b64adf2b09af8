/* The signing keys of an OpenID issuer, found through its discovery document. They are fetched at
 * startup, every hour, and when a token names an unknown key. Fetches are at least ten seconds
 * apart, so that clients cannot make this server flood the issuer.
 *
 *   api_keys_verify -> 0, the payload
 *                 |--> API_WAITS ... c->go_on(c), when the fetch has ended
 *                 `--> KVS_E_INVALID
 *
 * Loop thread. */
#ifndef KUBE_API_KEYS_H
#define KUBE_API_KEYS_H

#include "kube/api/api_int.h"
#include "kube/api/users/keys_metrics.h"
#include "kube/access/external/login.h"

struct api_keys;

/* Borrows the issuer. KVS_E_TLS, KVS_E_NOMEM, described in `error`. */
KVS_MUST_USE int api_keys_new(struct kube_api *api,
                              const struct login_issuer *issuer,
                              struct api_keys **ret_keys,
                              struct kvs_error *error);
/* Waiting calls resume later. NULL is allowed. */
void api_keys_free(struct api_keys *k);

const struct api_keys_fetches *api_keys_fetches(const struct api_keys *k);

/* Verifies a token and appends its payload. `why` gets the reason for a failure. */
KVS_MUST_USE int api_keys_verify(struct api_keys *k,
                                 struct api_call *c,
                                 struct kvs_view token,
                                 struct buf *payload,
                                 struct buf *why);

#endif
