/* A client for a plugin's unix socket: a registration socket, a CSI driver or a device plugin. Loop
 * thread. */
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

/* The same for a method of any service. */
void csi_call_method(struct csi *c,
                     struct pbc_method method,
                     void *request,
                     unsigned timeout_ms,
                     csi_done_fn *done,
                     void *ctx);

/* `message` is valid only during the callback, which must not call csi_free. */
typedef void csi_message_fn(void *ctx, const void *message);

/* Calls a method with an empty request and a stream of responses. `done` is called as above, when
 * the stream ends. */
void csi_watch(struct csi *c,
               struct pbc_method method,
               csi_message_fn *on_message,
               csi_done_fn *done,
               void *ctx);

#endif
