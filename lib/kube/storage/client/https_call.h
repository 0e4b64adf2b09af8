/* One call of a client over HTTPS. Loop thread. */
#ifndef KUBE_CLIENT_HTTPS_CALL_H
#define KUBE_CLIENT_HTTPS_CALL_H

#include "kube/storage/client/client.h"
#include "kube/storage/client/https.h"

/* As kube_client_call. `closing` is the client's, and outlives the call. `token` (copied) is the
 * bearer token; NULL: the connection's credentials. KVS_E_CLOSED, KVS_E_NOMEM. */
KVS_MUST_USE int kube_https_call(struct kube_https *https,
                                 const bool *closing,
                                 const char *token,
                                 struct kube_call *call);

#endif
