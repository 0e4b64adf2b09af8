/* One JSON request to a webhook, on its own connection. A clientConfig gives the address (a URL or
 * a service of the cluster) and the CA of the server's certificate.
 *
 *     init -> start -> ... a response, a failure or a timeout -> cb
 *
 * Loop thread. */
#ifndef KUBE_API_ASK_H
#define KUBE_API_ASK_H

#include "kube/api/users/exchange.h"
#include "kube/api/api_int.h"

struct api_ask {
    void (*cb)(struct api_ask *a); /* in: runs once, later; may free the struct */
    char url[600];                 /* out */
    struct kvs_view answer;        /* out: the body, if `error` has no code; owned here */
    struct kvs_error error;        /* out: the failure, in Kubernetes' words */

    struct kube_api *api;
    struct http_fetch exchange;
};

void api_ask_init(struct api_ask *a, void (*cb)(struct api_ask *a));
void api_ask_fini(struct api_ask *a);

/* `tls` belongs to the configuration. It is created on first use and must live until the response.
 * `chance` selects one of a service's endpoints. On KVS_E_NOMEM, or any other error with `error`
 * set, `cb` never runs. */
KVS_MUST_USE int api_ask_start(struct api_ask *a,
                               struct kube_api *api,
                               yyjson_mut_val *client,
                               struct tls_context **tls,
                               unsigned timeout_s,
                               uint64_t chance,
                               struct kvs_view body);

/* Cancels the request; `cb` follows soon. */
void api_ask_cut(struct api_ask *a);

#endif
