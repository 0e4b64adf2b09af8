/* Which pods go so that a critical one finds room. Pure; any thread. */
#ifndef KUBE_KUBELET_PREEMPT_H
#define KUBE_KUBELET_PREEMPT_H

#include "kube/object/json/json.h"
#include "kube/object/pod/amounts.h"

/* What is missing of a resource: thousandths of processors, else whole units. */
struct kubelet_shortage {
    struct kvs_view resource;
    int64_t amount;
};

/* What a pod requests of a resource in these units. It is one of "pods". */
int64_t kubelet_request_of(const struct kube_amounts *requests, struct kvs_view resource);

/* Chooses among the `n` pods those that `pod` may push aside: best-effort ones first, guaranteed
 * ones last, few rather than many. `ret_victims` has room for all. KVS_E_UNAVAILABLE: all of them
 * would not be enough, `why` says for what; KVS_E_NOMEM. */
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
