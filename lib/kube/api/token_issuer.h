/* Writes a token into each Secret of type kubernetes.io/service-account-token that has none, once
 * its service account exists. This is a separate write, so that a user who may only create secrets
 * does not get the token in the response. It is a request to the server's own port as
 * system:kube-controller-manager. Loop thread. */
#ifndef KUBE_TOKEN_ISSUER_H
#define KUBE_TOKEN_ISSUER_H

#include "kube/api/api.h"

struct kube_token_issuer;

/* Uses the key, CA, registry and log of `api`; the last two are borrowed until it is closed.
 * KVS_E_NOMEM, KVS_E_INTERNAL. */
KVS_MUST_USE int kube_token_issuer_open(struct kube_api *api,
                                        struct kube_token_issuer **ret_issuer);

/* `cb` runs once, later, when all is freed. */
void kube_token_issuer_close(struct kube_token_issuer *t, void (*cb)(void *ctx), void *ctx);

#endif
