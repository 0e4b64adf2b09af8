/* Applies priority and fairness (kube/access/flow) to calls. Each call asks for a seat once its
 * user and attributes are known, and returns it with its response; a watch, as soon as it has
 * begun.
 *
 * All calls share one thread, so seats are held by calls that wait: for the store, a webhook, a
 * kubelet, or a client that reads a long list slowly. A call that is answered at once holds its
 * seat until the end of the loop's turn. So when more calls arrive in a turn than there are seats,
 * the rest take turns by flow instead of by connection. Loop thread. */
#ifndef KUBE_API_FLOW_H
#define KUBE_API_FLOW_H

#include "kube/api/api_int.h"

struct api_flow;

/* Follows the flow schemas and priority levels of the registry. KVS_E_NOMEM. */
KVS_MUST_USE int api_flow_new(struct kube_api *api, unsigned seats, struct api_flow **ret_flow);
void api_flow_free(struct api_flow *f); /* NULL is allowed */

/* Runs `go` for the call, now or when it gets a seat; or rejects the call. */
void api_flow_enter(struct api_call *c, void (*go)(struct api_call *c));

/* Returns the call's seat. Harmless if it has none. */
void api_flow_leave(struct api_call *c);

/* Counts a new watch of this server's objects. Pass the result to api_flow_unwatch. */
struct kube_flow_watched *api_flow_watch(struct api_call *c);
void api_flow_unwatch(struct api_call *c, struct kube_flow_watched *watched);

/* Appends its metrics; nothing if `f` is NULL. */
void api_flow_metrics(struct api_flow *f, struct buf *to);

/* Serves /debug/api_priority_and_fairness/... True if the path is one of those pages; the call is
 * then complete. */
bool api_flow_page(struct api_call *c);

#endif
