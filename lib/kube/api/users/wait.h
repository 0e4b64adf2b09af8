/* Calls that wait for an external authenticator or authorizer. A call waits for one thing at a
 * time, and keeps the responses until it ends. Loop thread. */
#ifndef KUBE_API_WAIT_H
#define KUBE_API_WAIT_H

#include "kube/api/api_int.h"

/* c->go_on runs once, later. `waiting` is a list of struct api_wait.node. */
void api_wait_begin(struct api_call *c, struct list *waiting);
/* Resumes all calls of the list in order. Call it last: the server may stop with them. */
void api_wait_end(struct kube_api *api, struct list *waiting);

/* Stores in the call a copy of `who`'s response to a question. */
void api_wait_hear(
    struct api_wait *w, uint64_t who, struct kvs_view question, int err, struct kvs_view answer);
/* False: the call has no such response. */
bool api_wait_heard(struct api_call *c,
                    uint64_t who,
                    struct kvs_view question,
                    int *ret_err,
                    struct kvs_view *ret_answer);

#endif
