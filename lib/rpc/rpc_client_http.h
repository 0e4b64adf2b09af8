/* Plain HTTP requests over a client's connection, beside its gRPC calls: they share the streams,
 * the flow control, the deadlines and the coming back after a failure (rpc_client.h).
 *
 * An answer is collected, or handed over as it comes: what never ends by itself (a watch) has an
 * `on_message`. Loop's thread. */
#ifndef RPC_RPC_CLIENT_HTTP_H
#define RPC_RPC_CLIENT_HTTP_H

#include "rpc/rpc_client.h"

struct rpc_http_answer_field; /* inner part */

/* Caller's storage, zeroed before its first use; the client's until `call.on_done` is entered. */
struct rpc_client_http {
    /* on_done: RPC_OK means that the whole answer came, whatever its code; `response` is its body
     * if it was collected (at most recv_message_max). Any other status: there was none, or it broke
     * off. on_message (optional): bytes of the body, cut anywhere. Pause, resume, cancel and ctx as
     * for any call. */
    struct rpc_client_call call;
    /* HTTP's status code; 0 before there was an answer. Known to on_message and on_done. */
    unsigned code;
    const struct rpc_http_answer_field *fields; /* private */
};

struct rpc_http_question {
    const char *method;
    struct kvs_view path;              /* with its query */
    const struct rpc_metadata *fields; /* beside rpc_client_set_metadata's; may be NULL */
    size_t n_fields;
    struct kvs_view body;
    unsigned timeout_ms; /* 0: none */
    bool wait_for_ready; /* as the client's option, for this one */
    bool skips_backoff;  /* in BACKOFF, connects at once instead of failing */
};

/* Copies the question. If non-zero is returned on_done never runs. KVS_E_NOMEM, KVS_E_TOO_LONG. */
KVS_MUST_USE int rpc_client_http_start(struct rpc_client *c,
                                       struct rpc_client_http *h,
                                       const struct rpc_http_question *question);

/* A field of the answer's head by its name in lower case; false if there is none. Inside on_message
 * and on_done; `ret_value` dies with the callback. */
bool rpc_client_http_field(const struct rpc_client_http *h,
                           const char *name,
                           struct kvs_view *ret_value);

#endif
