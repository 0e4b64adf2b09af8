/* The client of an authentication or authorization webhook, configured by a kubeconfig. Calls with
 * the same review share one request, and responses are cached.
 *
 *   api_reviewer_ask -> 0, the response
 *                  `--> API_WAITS ... c->go_on(c), which asks again and then gets the response
 *
 * A caller is therefore a plain function that may run several times. The call keeps the responses
 * that it got, so each run reaches the same point. Loop thread. */
#ifndef KUBE_API_REVIEWER_H
#define KUBE_API_REVIEWER_H

#include "kube/api/api_int.h"

struct api_reviewer;

/* How many ms this response may be cached; 0: not at all. */
typedef uint32_t api_keep_fn(void *ctx, struct kvs_view answer);

struct api_reviewer_options {
    const char *kubeconfig;
    uint32_t timeout_ms;
    api_keep_fn *keep;
    void *ctx; /* outlives the reviewer's owner */
};

/* Reads the kubeconfig. KVS_E_INVALID, KVS_E_TLS, KVS_E_NOMEM, described in `error`. */
KVS_MUST_USE int api_reviewer_new(struct kube_api *api,
                                  const struct api_reviewer_options *options,
                                  struct api_reviewer **ret_reviewer,
                                  struct kvs_error *error);
/* Waiting calls resume, now or when their response arrives. NULL is allowed. */
void api_reviewer_free(struct api_reviewer *r);

/* `question` is the whole request body. 0: `ret_answer` is in the call's arena. KVS_E_UNAVAILABLE:
 * no response, and `ret_answer` has the reason. API_WAITS: leave the call alone until c->go_on
 * runs; a call without c->go_on cannot wait and gets no response. KVS_E_NOMEM. */
KVS_MUST_USE int api_reviewer_ask(struct api_reviewer *r,
                                  struct api_call *c,
                                  struct kvs_view question,
                                  struct kvs_view *ret_answer);

#endif
