/* A client for a container runtime's unix socket: containerd, CRI-O, cri-dockerd. It uses the API
 * version that the runtime supports: runtime.v1 or runtime.v1alpha2.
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

/* The result of a call; valid only during the callback. */
struct cri_result {
    enum rpc_status status;
    const char *text;   /* why it failed; "" */
    const void *answer; /* the method's response message; NULL after a failure */
};

typedef void cri_done_fn(void *ctx, const struct cri_result *result);

/* `endpoint` is like "unix:///run/containerd/containerd.sock". Connects and reconnects
 * automatically. KVS_E_ADDRESS, KVS_E_NOMEM. */
KVS_MUST_USE int cri_open(struct loop *l, const char *endpoint, struct cri **ret_cri);

/* Fails pending calls with RPC_UNAVAILABLE before it returns. Later calls fail likewise, but
 * asynchronously. NULL is allowed, here and below. */
void cri_close(struct cri *c);
/* No call may be pending or made afterwards. */
void cri_free(struct cri *c);

/* `request` is the method's request message, as pbc_pack takes it; it is copied. `done` is called
 * exactly once, later. */
void cri_call(struct cri *c,
              enum cri_method method,
              void *request,
              unsigned timeout_ms,
              cri_done_fn *done,
              void *ctx);

/* Appends the kubelet_runtime_operations_* metrics of finished calls. */
void cri_metrics(const struct cri *c, struct buf *to);

#endif
