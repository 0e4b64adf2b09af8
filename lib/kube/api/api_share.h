/* Each client's share of the server's memory and of its one thread.
 *
 * A client is a user. The service accounts of a namespace other than kube-system are one client,
 * since the holder of one can create more. Members of system:masters are exempt.
 *
 * Priority and fairness counts requests, whatever they cost. Before a request gets there, it waits
 * here while its client
 *  - has too many bytes of large objects in progress, each of which takes many times its size, or
 *  - is paused, because it has used the thread for a while and others are using the server too.
 *
 * Work that has begun also waits during a pause (api_share_pause_ms). A client that held the thread
 * for very long at once is banned for a time.
 */
#ifndef KUBE_API_SHARE_H
#define KUBE_API_SHARE_H

#include "kube/api/api_int.h"

/* A list or watch gives up its seat when its client has not read for this long. */
enum { API_UNREAD_MS = 50 };

struct api_shares;

/* KVS_E_NOMEM. */
KVS_MUST_USE int api_shares_new(struct loop *loop, struct api_shares **ret_shares);
void api_shares_free(struct api_shares *s); /* NULL is allowed */

/* Charges the call to its authenticated user. False: the client holds too much memory or is banned,
 * and the call is complete. */
bool api_share_charge(struct api_call *c);

/* Charges a call that has to wait before its authentication to the user that its verified
 * certificate names. False if that user holds too much memory, or if none is left. */
bool api_share_charge_certificate(struct api_call *c, const char *user);

/* Runs `go` when it is the call's turn, possibly before returning; or completes the call with
 * 429. */
void api_share_enter(struct api_call *c, void (*go)(struct api_call *c));

/* Charges the thread's time from start to stop to the call's client. The call may be completed in
 * between. Pairs may nest: the outermost one counts. Start returns the argument of stop. */
struct api_shares *api_share_start(const struct api_call *c);
void api_share_stop(struct api_shares *all);
/* Replaces stop for work run by rpc_call_in_turn. That gets a small part of a busy turn, so
 * short work is not charged. */
void api_share_stop_turn(struct api_shares *all);

/* How long a call that has begun should wait before its next piece of work; 0: not at all. */
uint64_t api_share_pause_ms(const struct api_call *c);

/* Runs a job of the call on a worker thread. */
void api_share_submit(const struct api_call *c, struct kube_job *job);

/* Makes the call's registry request use all of the above. */
void api_share_pace(struct api_call *c, struct kube_request *q);

/* The call is complete. */
void api_share_leave(struct api_call *c);

#endif
