/* Priority and fairness (kube/access/flow) at the door of the API server: each call asks for a
 * place when it is known who asks for what, and gives it back with its answer, a watch as soon as
 * it has begun.
 *
 * All calls share one thread, so a place is held by those that wait: for the store, a webhook, a
 * kubelet, a client that takes its time for a long list. One that is answered at once holds it to
 * the end of the loop's turn. So when more arrives in a turn than there are places for, the rest
 * takes turns by flow instead of by connection. Loop thread. */
#ifndef KUBE_API_FLOW_H
#define KUBE_API_FLOW_H

#include "kube/api/api_int.h"

struct api_flow;

/* Follows the flow schemas and priority levels of the registry. KVS_E_NOMEM. */
KVS_MUST_USE int api_flow_new(struct kube_api *api, unsigned seats, struct api_flow **ret_flow);
void api_flow_free(struct api_flow *f); /* NULL is allowed */

/* Runs `go` for the call, now or when it is its turn; or refuses the call. */
void api_flow_enter(struct api_call *c, void (*go)(struct api_call *c));

/* The call needs its place no longer. Harmless if it has none. */
void api_flow_leave(struct api_call *c);

/* A watch of the server's own objects begins; the end gets what this returns. */
struct kube_flow_watched *api_flow_watch(struct api_call *c);
void api_flow_unwatch(struct api_call *c, struct kube_flow_watched *watched);

/* Its part of /metrics. NULL: nothing. */
void api_flow_metrics(struct api_flow *f, struct buf *to);

/* /debug/api_priority_and_fairness/...: true if it is one of them, and the call is complete. */
bool api_flow_page(struct api_call *c);

#endif
