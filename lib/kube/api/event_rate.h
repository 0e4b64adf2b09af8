/* The admission plugin EventRateLimit: token buckets for the server, or one for each namespace,
 * user or source. One thread. */
#ifndef KUBE_API_EVENT_RATE_H
#define KUBE_API_EVENT_RATE_H

#include "kube/access/admission/config.h"
#include "kube/storage/registry/registry.h"

struct event_rate;

/* Borrows the limits. KVS_E_NOMEM. */
KVS_MUST_USE int
event_rate_new(const struct kube_event_limit *limits, size_t n, struct event_rate **ret_rate);
void event_rate_free(struct event_rate *rate); /* NULL is allowed */

/* Takes a token for q->object under each limit. KVS_E_INVALID with q->status set: a bucket is
 * empty. KVS_E_NOMEM. */
KVS_MUST_USE int event_rate_take(struct event_rate *rate, struct kube_request *q, uint64_t now_ms);

#endif
