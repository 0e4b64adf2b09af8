/* Sends audit events to a webhook, as EventLists, one batch at a time. Requests never wait for it:
 * events that do not fit into its buffer, and batches that fail five times, are dropped, and the
 * server's log says so. Loop thread. */
#ifndef KUBE_API_AUDIT_WEBHOOK_H
#define KUBE_API_AUDIT_WEBHOOK_H

#include "base/log.h"
#include "kvstore/types.h"
#include "loop/loop.h"

struct audit_webhook;

struct audit_webhook_options {
    const char *kubeconfig;
    unsigned buffer_size; /* events that may wait; also at most 32 MiB */
    unsigned batch_size;  /* events; also at most 4 MiB, unless one is larger */
    uint32_t wait_ms;     /* after which a partial batch is sent */
    uint32_t backoff_ms;  /* before the first retry; grows by 50 % each time */
    double qps;           /* batches a second; 0: no limit */
    unsigned burst;
};

/* Reads the kubeconfig. KVS_E_INVALID, KVS_E_TLS, KVS_E_NOMEM, described in `error`. */
KVS_MUST_USE int audit_webhook_open(const struct audit_webhook_options *options,
                                    struct loop *loop,
                                    struct log *log,
                                    struct audit_webhook **ret_webhook,
                                    struct kvs_error *error);

/* Copies one event in JSON. */
void audit_webhook_add(struct audit_webhook *w, struct kvs_view event);

/* Sends what is left, without retries and for five seconds at most, then frees. `cb` runs once,
 * later. */
void audit_webhook_close(struct audit_webhook *w, void (*cb)(void *ctx), void *ctx);

#endif
