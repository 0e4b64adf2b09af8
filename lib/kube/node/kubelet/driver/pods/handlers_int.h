/* One run of a probe or hook, shared by handlers.c and handler_http.c. */
#ifndef KUBELET_HANDLERS_INT_H
#define KUBELET_HANDLERS_INT_H

#include "kube/node/kubelet/driver/pods/handlers.h"
#include "kube/node/kubelet/worker/http_get.h"
#include "rpc/rpc_client.h"
#include "rpc/rpc_exchange.h"

enum { HANDLER_OUTPUT_MAX = 1024 };

struct handler {
    struct list node; /* in kubelet->handlers, until handler_finish */
    struct pod *pod;
    int container;
    const char *name; /* of the probe or hook */
    bool is_hook;
    int64_t timeout_ms;
    handler_done_fn *done;
    void *ctx;
    enum kubelet_probe_answer answer;
    char output[HANDLER_OUTPUT_MAX];
    bool over; /* the result is set; connections may still be closing */
    struct net_addr address;
    struct loop_timer timeout;
    struct loop_task end;
    struct stream *stream;
    struct rpc_client *client;
    struct rpc_client_call call;
    struct rpc_exchange *exchange;
    struct kubelet_http_get get;
    bool redirected; /* send `get` again when the exchange ends */
    bool warns;      /* the result is a warning, and the body is being read */
};

/* The action `kind` ("exec", "httpGet", ...) in the pod's current object; NULL if the handler has
 * another kind. */
yyjson_mut_val *handler_action(const struct handler *t, const char *kind);

/* Only the first result counts. */
void KVS_PRINTF(3, 4) handler_set_result(struct handler *t,
                                         enum kubelet_probe_answer answer,
                                         const char *format,
                                         ...);

/* Call once, when no connection is open any more. `done` is called later. */
void handler_finish(struct handler *t);

/* handler_http.c: sends the request to `address`, and ends with handler_finish. */
void try_http(struct handler *t);
void try_http_time_out(struct handler *t);

#endif
