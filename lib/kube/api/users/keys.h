/* The keys with which an issuer signs its tokens: found by its configuration, fetched when the
 * server starts, every hour, and when a token needs one that is not known; not more often than
 * every ten seconds, so that nobody makes this server trouble others.
 *
 *   api_keys_verify -> 0, the payload
 *                 |--> API_WAITS ... c->go_on(c), once the keys are there or cannot be had
 *                 `--> KVS_E_INVALID
 *
 * Loop thread. */
#ifndef KUBE_API_KEYS_H
#define KUBE_API_KEYS_H

#include "kube/api/api_int.h"
#include "kube/access/external/login.h"

struct api_keys;

/* Borrows the issuer. KVS_E_TLS, KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int api_keys_new(struct kube_api *api,
                              const struct login_issuer *issuer,
                              struct api_keys **ret_keys,
                              struct kvs_error *error);
/* Calls that wait go on later. NULL is allowed. */
void api_keys_free(struct api_keys *k);

/* Appends the payload of a token. `why` says what is wrong with it. */
KVS_MUST_USE int api_keys_verify(struct api_keys *k,
                                 struct api_call *c,
                                 struct kvs_view token,
                                 struct buf *payload,
                                 struct buf *why);

#endif
