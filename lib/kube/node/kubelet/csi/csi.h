/* A plugin's unix socket: of its registration, or of its CSI driver. Loop thread. */
#ifndef KUBE_CSI_H
#define KUBE_CSI_H

#include "kube/node/kubelet/csi/message.h"
#include "loop/loop.h"
#include "rpc/rpc_status.h"

struct csi;

/* What has become of a call. All of it dies with the callback. */
struct csi_result {
    enum rpc_status status;
    const char *text;   /* why it failed; "" */
    const void *answer; /* the method's response message; NULL after a failure */
};

typedef void csi_done_fn(void *ctx, const struct csi_result *result);

/* `path` is that of the socket, with or without "unix://". It connects, and connects again, by
 * itself. KVS_E_ADDRESS, KVS_E_NOMEM. */
KVS_MUST_USE int csi_open(struct loop *l, const char *path, struct csi **ret_csi);

/* Ends all calls with RPC_UNAVAILABLE, from within. NULL is allowed. */
void csi_free(struct csi *c);

/* `request` is the method's request message, as pbc_pack takes it; it is copied. `done` is called
 * exactly once, later, or from within csi_free. */
void csi_call(struct csi *c,
              enum csi_method method,
              void *request,
              unsigned timeout_ms,
              csi_done_fn *done,
              void *ctx);

#endif
