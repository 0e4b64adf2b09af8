/* Each client's share of the server's memory and of its one thread.
 *
 * A client is a user. The service accounts of a namespace other than kube-system are one client,
 * since whoever has one can make more. Members of system:masters are exempt.
 *
 * Priority and fairness counts requests, whatever they cost. Before a request gets there, it waits
 * here while its client
 *  - has too many bytes of large objects under way, each of which takes many times its size, or
 *  - pauses, because its last request held the thread for long while others were using the server.
 */
#ifndef KUBE_API_SHARE_H
#define KUBE_API_SHARE_H

#include "kube/api/api_int.h"

struct api_shares;

/* KVS_E_NOMEM. */
KVS_MUST_USE int api_shares_new(struct api_shares **ret_shares);
void api_shares_free(struct api_shares *s); /* NULL is allowed */

/* Charges the call to its user, who is known. False: the client holds too much memory, and the call
 * is complete. */
bool api_share_charge(struct api_call *c);

/* Runs `go` when it is the call's turn, perhaps from within; or completes the call with 429. */
void api_share_enter(struct api_call *c, void (*go)(struct api_call *c));

/* Charges the thread's time from start to stop to the call's client. The call may be completed in
 * between. */
struct api_stopwatch {
    struct kube_api *api; /* NULL: nothing is charged */
    uint64_t id;
    uint64_t begun_ns;
};

struct api_stopwatch api_share_start(const struct api_call *c);
void api_share_stop(const struct api_stopwatch *w);

/* The call is complete. */
void api_share_leave(struct api_call *c);

#endif
