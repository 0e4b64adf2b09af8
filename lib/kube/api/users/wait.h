/* Calls that wait for somebody else's word about their user. A call waits for one thing at a time;
 * what it has been told it keeps until it ends. Loop thread. */
#ifndef KUBE_API_WAIT_H
#define KUBE_API_WAIT_H

#include "kube/api/api_int.h"

/* c->go_on runs once, later. `waiting` is a list of struct api_wait.node. */
void api_wait_begin(struct api_call *c, struct list *waiting);
/* All of the list go on, one after the other. Last: the server may end with them. */
void api_wait_end(struct kube_api *api, struct list *waiting);

/* Gives the call an answer to a question to `who`. Copies. */
void api_wait_hear(
    struct api_wait *w, uint64_t who, struct kvs_view question, int err, struct kvs_view answer);
/* False: it has not been told that. */
bool api_wait_heard(struct api_call *c,
                    uint64_t who,
                    struct kvs_view question,
                    int *ret_err,
                    struct kvs_view *ret_answer);

#endif
