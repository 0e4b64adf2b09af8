/* A container runtime on its unix socket: containerd, CRI-O, cri-dockerd. Calls are made in the
 * version of the interface that the runtime knows: runtime.v1, or runtime.v1alpha2.
 *
 * Loop thread. */
#ifndef KUBE_CRI_H
#define KUBE_CRI_H

#include "base/buf.h"
#include "kube/node/kubelet/cri/message.h"
#include "kube/node/kubelet/cri/method.h"
#include "loop/loop.h"
#include "rpc/rpc_status.h"

struct cri;

/* What has become of a call. All of it dies with the callback. */
struct cri_result {
    enum rpc_status status;
    const char *text;   /* why it failed; "" */
    const void *answer; /* the method's response message; NULL after a failure */
};

typedef void cri_done_fn(void *ctx, const struct cri_result *result);

/* `endpoint` is "unix:///run/containerd/containerd.sock". It connects, and connects again, by
 * itself. KVS_E_ADDRESS, KVS_E_NOMEM. */
KVS_MUST_USE int cri_open(struct loop *l, const char *endpoint, struct cri **ret_cri);

/* Ends all calls with RPC_UNAVAILABLE, from within; those made later end likewise, a moment after.
 * NULL is allowed, here and below. */
void cri_close(struct cri *c);
/* When no more calls are made or under way. */
void cri_free(struct cri *c);

/* `request` is the method's request message, as pbc_pack takes it; it is copied. `done` is called
 * exactly once, later; also if there was no memory. */
void cri_call(struct cri *c,
              enum cri_method method,
              void *request,
              unsigned timeout_ms,
              cri_done_fn *done,
              void *ctx);

/* Appends kubelet_runtime_operations_*: the calls that have ended. */
void cri_metrics(const struct cri *c, struct buf *to);

#endif
