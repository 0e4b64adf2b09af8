/* A client for a plugin's unix socket: the registration socket or the CSI driver's. Loop thread. */
#ifndef KUBE_CSI_H
#define KUBE_CSI_H

#include "kube/node/kubelet/csi/message.h"
#include "loop/loop.h"
#include "rpc/rpc_status.h"

struct csi;

/* The result of a call; valid only during the callback. */
struct csi_result {
    enum rpc_status status;
    const char *text;   /* why it failed; "" */
    const void *answer; /* the method's response message; NULL after a failure */
};

typedef void csi_done_fn(void *ctx, const struct csi_result *result);

/* `path` is the socket's path, with or without "unix://". Connects and reconnects automatically.
 * KVS_E_ADDRESS, KVS_E_NOMEM. */
KVS_MUST_USE int csi_open(struct loop *l, const char *path, struct csi **ret_csi);

/* Fails pending calls with RPC_UNAVAILABLE before it returns. NULL is allowed. */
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
