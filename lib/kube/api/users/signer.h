/* --service-account-signing-endpoint: a gRPC service signs tokens and provides the public keys. The
 * keys are fetched at the interval that it suggests, and when a token names an unknown one. While
 * it fails, the last keys stay in use. Loop thread. */
#ifndef KUBE_API_SIGNER_H
#define KUBE_API_SIGNER_H

#include "kube/api/api_int.h"
#include "rpc/rpc_client.h"

struct api_signer;

/* KVS_E_ADDRESS, KVS_E_NOMEM. */
KVS_MUST_USE int api_signer_new(struct kube_api *api, struct api_signer **ret_signer);
void api_signer_free(struct api_signer *s); /* NULL is allowed */

/* True if the server has a signer that has never provided keys. */
bool api_signer_is_missing(const struct kube_api *api);

/* A token lifetime (0: unlimited), cut to what the signer allows. `s` may be NULL. */
int64_t api_signer_limit(const struct api_signer *s, int64_t seconds);

/* True if the token may be of a new key: c->go_on runs after the next fetch. */
bool api_signer_awaits_key(struct api_signer *s, struct api_call *c, struct kvs_view token);

struct api_signing {
    struct kvs_view payload;                                        /* in */
    struct buf *token;                                              /* in: empty; gets the token */
    void (*done)(struct api_signing *signing, const char *failure); /* in; NULL: no failure */
    struct rpc_client_call call;
};

/* `done` runs later, unless this fails with KVS_E_NOMEM. */
KVS_MUST_USE int api_signer_sign(struct api_signer *s, struct api_signing *signing);

#endif
