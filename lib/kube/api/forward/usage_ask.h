/* Queries kubelets on demand for the CPU and memory use of their nodes and pods. A page is cached
 * for a few seconds. Without a recent page two are fetched, a second apart, since CPU use is a
 * difference. An unused page is dropped after two minutes.
 *
 *   IDLE -> QUEUED -> ASKED --a first page--> RESTING -> QUEUED
 *     ^------------------`-- metrics, or a failure
 *
 * Loop thread. */
#ifndef KUBE_API_USAGE_ASK_H
#define KUBE_API_USAGE_ASK_H

#include "kube/api/api_int.h"
#include "kube/api/usage/usage.h"

struct api_usage;

/* Borrows `api`. KVS_E_NOMEM. */
KVS_MUST_USE int api_usage_new(struct kube_api *api, struct api_usage **ret_usage);
void api_usage_free(struct api_usage *u); /* idle; NULL is allowed */

/* Cancels the queries; waiters get the cached pages. */
void api_usage_stop(struct api_usage *u);
/* True if no query is in progress. */
bool api_usage_is_idle(const struct api_usage *u);

/* A request that waits for the metrics of some nodes. */
struct api_usage_wait {
    size_t n; /* pending nodes, plus one while the caller is still adding nodes */
    struct arena *arena;
    void (*cb)(struct api_usage_wait *w); /* when `n` has fallen to 0; later than api_usage_ask */
};

/* Requests the metrics of a node; `w` counts it if it must be queried. KVS_E_NOMEM. */
KVS_MUST_USE int api_usage_ask(struct api_usage *u, struct kvs_view node, struct api_usage_wait *w);

/* The node's last page; NULL: none. Valid until the next turn of the loop. */
const struct usage_page *api_usage_page(const struct api_usage *u, struct kvs_view node);

#endif
