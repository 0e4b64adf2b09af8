/* A webhook that knows users: whose a token is, or what somebody may do. A kubeconfig says where it
 * is. The same question is asked once, however many calls wait for its answer, and the answer is
 * remembered for a while.
 *
 *   api_reviewer_ask -> 0, the answer
 *                  `--> API_WAITS ... c->go_on(c), which asks again and has the answer then
 *
 * So whoever decides with it is a plain function that may be run again: a call keeps what it has
 * been told, and comes to the same point. Loop thread. */
#ifndef KUBE_API_REVIEWER_H
#define KUBE_API_REVIEWER_H

#include "kube/api/api_int.h"

struct api_reviewer;

/* For how many ms this answer may be given to others; 0: not at all. */
typedef uint32_t api_keep_fn(void *ctx, struct kvs_view answer);

struct api_reviewer_options {
    const char *kubeconfig;
    uint32_t timeout_ms;
    api_keep_fn *keep;
    void *ctx; /* outlives the reviewer's owner */
};

/* Reads the kubeconfig. KVS_E_INVALID, KVS_E_TLS, KVS_E_NOMEM, in words in `error`. */
KVS_MUST_USE int api_reviewer_new(struct kube_api *api,
                                  const struct api_reviewer_options *options,
                                  struct api_reviewer **ret_reviewer,
                                  struct kvs_error *error);
/* Calls that wait for an answer go on, now or when it comes. NULL is allowed. */
void api_reviewer_free(struct api_reviewer *r);

/* `question` is the whole body of a request. 0: `ret_answer` is in the call's arena.
 * KVS_E_UNAVAILABLE: there is none, and `ret_answer` says why. API_WAITS: nothing more may happen
 * to the call until c->go_on runs; without one the call cannot wait, and there is no answer.
 * KVS_E_NOMEM. */
KVS_MUST_USE int api_reviewer_ask(struct api_reviewer *r,
                                  struct api_call *c,
                                  struct kvs_view question,
                                  struct kvs_view *ret_answer);

#endif
