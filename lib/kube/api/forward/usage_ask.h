/* Asks kubelets what their nodes and pods use, when somebody wants to know. What one has told is
 * good for some seconds; without a recent page there are two, a second apart, as CPU use is a
 * difference. While nobody asks nothing happens, and after two minutes nothing is kept.
 *
 *   IDLE -> QUEUED -> ASKED --a first page--> RESTING -> QUEUED
 *     ^------------------`-- figures, or none to be had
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

/* Whoever waits gets what there is. */
void api_usage_stop(struct api_usage *u);
/* No kubelet is being asked. */
bool api_usage_is_idle(const struct api_usage *u);

/* Somebody who wants the figures of some nodes. */
struct api_usage_wait {
    size_t n; /* nodes that have not answered yet, and who still asks */
    struct arena *arena;
    void (*cb)(struct api_usage_wait *w); /* when `n` has fallen to 0; later than api_usage_ask */
};

/* Wants the figures of a node; `w` counts it if it has to be asked. KVS_E_NOMEM. */
KVS_MUST_USE int api_usage_ask(struct api_usage *u, struct kvs_view node, struct api_usage_wait *w);

/* What the node has told; NULL: nothing. Until the next turn of the loop. */
const struct usage_page *api_usage_page(const struct api_usage *u, struct kvs_view node);

#endif
