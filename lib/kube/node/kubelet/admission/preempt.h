/* Chooses the pods to evict to make room for a critical pod. Pure; any thread. */
#ifndef KUBE_KUBELET_PREEMPT_H
#define KUBE_KUBELET_PREEMPT_H

#include "kube/object/json/json.h"
#include "kube/object/pod/amounts.h"

/* The missing amount of a resource: millicores for CPU, else whole units. */
struct kubelet_shortage {
    struct kvs_view resource;
    int64_t amount;
};

/* A pod's request for a resource, in these units. For "pods" it is 1. */
int64_t kubelet_request_of(const struct kube_amounts *requests, struct kvs_view resource);

/* Chooses victims among those of the `n` pods that `pod` may preempt: BestEffort first, Guaranteed
 * last, and few rather than many. `ret_victims` must have room for `n`. KVS_E_UNAVAILABLE: evicting
 * all would not be enough, and `why` lists what is missing. */
KVS_MUST_USE int kubelet_preempt(yyjson_mut_val *pod,
                                 yyjson_mut_val *const *pods,
                                 size_t n,
                                 const struct kubelet_shortage *shortages,
                                 size_t n_shortages,
                                 struct arena *arena,
                                 size_t *ret_victims,
                                 size_t *ret_n,
                                 struct buf *why);

#endif
