/* What handlers.c and handler_http.c share: one run of a probe or hook. */
#ifndef KUBELET_HANDLERS_INT_H
#define KUBELET_HANDLERS_INT_H

#include "kube/node/kubelet/driver/pods/handlers.h"
#include "kube/node/kubelet/http_get.h"
#include "rpc/rpc_client.h"
#include "rpc/rpc_exchange.h"

enum { HANDLER_OUTPUT_MAX = 1024 };

struct handler {
    struct list node; /* of kubelet->tryings, until handler_finish */
    struct pod *pod;
    int container;
    const char *name; /* of the probe or hook */
    bool is_hook;
    int64_t timeout_ms;
    handler_done_fn *done;
    void *ctx;
    enum kubelet_probe_answer answer;
    char output[HANDLER_OUTPUT_MAX];
    bool over; /* the answer is known; what is still open is being closed */
    struct net_addr address;
    struct loop_timer timeout;
    struct loop_task end;
    struct stream *stream;
    struct rpc_client *client;
    struct rpc_client_call call;
    struct rpc_exchange *exchange;
    struct kubelet_http_get get;
    bool redirected; /* `get` follows when the exchange has ended */
    bool warns;      /* the answer is a warning, whose body is being read */
};

/* "exec", "httpGet" ... of its probe or hook, in the pod's current object; NULL: it is another. */
yyjson_mut_val *handler_action(const struct handler *t, const char *kind);

/* The first answer counts. */
void KVS_PRINTF(3, 4) handler_set_result(struct handler *t,
                                         enum kubelet_probe_answer answer,
                                         const char *format,
                                         ...);

/* Nothing is open any more: `done` follows. */
void handler_finish(struct handler *t);

/* handler_http.c: sends the request to `address`, and ends with handler_finish. */
void try_http(struct handler *t);
void try_http_time_out(struct handler *t);

#endif
