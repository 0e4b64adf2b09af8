/* Shared by the files of in-place resize. */
#ifndef KUBELET_RESIZE_INT_H
#define KUBELET_RESIZE_INT_H

#include "kube/node/kubelet/driver/resize/resize.h"
#include "kube/node/kubelet/resources/sizes.h"

enum { RESIZE_RETRY_MS = 1000 };

enum resize_phase { RESIZE_DONE, RESIZE_WIDEN, RESIZE_CONTAINERS, RESIZE_NARROW };

struct resize {
    struct pod *pod;
    struct kube_edit edit; /* owns the sizes */
    yyjson_mut_val *wanted;
    yyjson_mut_val *allocated;
    yyjson_mut_val *actual; /* an item with "id" is about that container, which awaits its update */
    int64_t generation;     /* of `allocated` */
    enum resize_phase phase;
    size_t updating;      /* the container of the pending call */
    bool is_busy;         /* a call is pending */
    bool is_unsure;       /* a call may have had an effect that `actual` lacks */
    uint64_t retry_ms;    /* after a failure; loop clock */
    uint64_t deferred_ms; /* since when; 0: it is not deferred */
    struct loop_timer timer;
};

/* --- state.c --- */

/* A copy of the pod with these sizes. */
yyjson_mut_val *resize_pod_with(const struct pod *p, yyjson_mut_val *sizes, struct arena *arena);
KVS_MUST_USE int resize_save(const struct resize *r, struct kvs_error *error);
/* Updates the resources in the status. */
void resize_show(struct pod *p);

/* --- verdict.c --- */

/* Whether `wanted` can be allocated: no reason, "Deferred" or "Infeasible". */
struct kubelet_verdict resize_judge(const struct resize *r, struct arena *arena);

#endif
