/* One question to a webhook: JSON there, JSON back, on a connection of its own. Where the server
 * is, and how its certificate is known, a clientConfig says: a URL, or a service of the cluster.
 *
 *     init -> start -> ... the answer, a failure, or the time is over -> cb
 *
 * Loop thread. */
#ifndef KUBE_API_ASK_H
#define KUBE_API_ASK_H

#include "kube/api/users/exchange.h"
#include "kube/api/api_int.h"

struct api_ask {
    void (*cb)(struct api_ask *a); /* in: once, later; the ask may go with it */
    char url[600];                 /* out */
    struct kvs_view answer;        /* out: the body, if `error` has no code; the ask's */
    struct kvs_error error;        /* out: why there is no answer, as Kubernetes says it */

    struct kube_api *api;
    struct api_exchange exchange;
};

void api_ask_init(struct api_ask *a, void (*cb)(struct api_ask *a));
void api_ask_fini(struct api_ask *a);

/* `tls` is the configuration's, made when it is needed first; it stays until the answer. `chance`
 * chooses among the endpoints of a service. KVS_E_NOMEM, or any other with `error` set: `cb` never
 * runs. */
KVS_MUST_USE int api_ask_start(struct api_ask *a,
                               struct kube_api *api,
                               yyjson_mut_val *client,
                               struct tls_context **tls,
                               unsigned timeout_s,
                               uint64_t chance,
                               struct kvs_view body);

/* Nobody waits for the answer any more: `cb` follows soon. */
void api_ask_cut(struct api_ask *a);

#endif
