/* Who calls: the token of a login, or the name in the client's certificate.
 *
 * A token names the log index of its login. Calls that come with one that is not known here yet are
 * held until this member has applied so much: clients log in at one member and go on at all. Calls
 * are also held while the member catches up after a crash: its keys and its users may be outdated.
 */
#ifndef NODE_SERVICE_CALLER_H
#define NODE_SERVICE_CALLER_H

#include "node/service.h"

/* Borrows from the call. */
void service_login_read(struct service *s, struct rpc_call *call, struct service_login *ret_login);

/* Who it is, as of now; borrows until the next entry is applied. KVS_E_INVALID_AUTH_TOKEN. */
KVS_MUST_USE int service_login_caller(struct service *s,
                                      const struct service_login *login,
                                      struct auth_caller *ret_caller);

/* 0, or why who makes the call may not do what only root may. */
KVS_MUST_USE int service_check_root(struct service *s, struct rpc_call *call);

/* True if the call has to wait: `go_on` runs later with `s`, or the call fails. Not for RPC_BIDI.
 */
bool service_hold(struct service *s,
                  struct rpc_call *call,
                  enum service_lag lag,
                  rpc_handler go_on);

/* The same for a stream that has just been started: its first message waits. */
void service_hold_stream(struct service *s, struct service_stream *stream);

/* Keeps what the login borrows from the call. KVS_E_NOMEM. */
KVS_MUST_USE int service_login_own(struct service_login *login);
void service_login_free(struct service_login *login);

#endif
