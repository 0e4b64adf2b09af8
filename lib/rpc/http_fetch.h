/* One HTTP/1.1 request on a connection of its own, with a time limit. The whole response is
 * buffered.
 *
 *     init -> start -> ... a response, a failure or a timeout -> cb
 *
 * Loop thread. */
#ifndef RPC_HTTP_FETCH_H
#define RPC_HTTP_FETCH_H

#include "base/buf.h"
#include "base/list.h"
#include "loop/loop.h"
#include "loop/tls.h"
#include "rpc/rpc_exchange.h"

/* Allocated by the caller; must live until `cb` has run. */
struct http_fetch {
    struct list node;                /* of http_fetch_options.among */
    struct rpc_exchange *connection; /* NULL: no request is in progress */
    struct loop_timer timer;
    const char *timeout_text;
    size_t bytes_max;
    unsigned code; /* HTTP status of the response */
    struct buf body;
    int err; /* with a `failure` */
    /* The last use of the struct, apart from http_fetch_fini. `failure` is NULL if there is a
     * response. Never runs inside http_fetch_start. */
    void (*cb)(struct http_fetch *x, const char *failure);
};

struct http_fetch_options {
    struct loop *loop;
    const struct rpc_proxy *via; /* NULL: directly */
    const struct net_addr *target;
    struct tls_context *tls; /* borrowed until `cb`; NULL: no TLS */
    struct kvs_view method;
    struct kvs_view path;                /* with its query */
    const char *agent;                   /* NULL: no User-Agent */
    const char *token;                   /* a bearer token; NULL: none */
    const struct rpc_http_field *fields; /* further ones, up to one without a name; may be NULL */
    struct kvs_view body;                /* JSON; empty: none */
    size_t bytes_max;                    /* of the response's body; 0: 8 MiB */
    uint64_t timeout_ms;
    const char *timeout_text; /* static; NULL: "context deadline exceeded" */
    struct list *among;       /* of struct http_fetch.node, to cancel them together; NULL: none */
};

void http_fetch_init(struct http_fetch *x, void (*cb)(struct http_fetch *x, const char *failure));
void http_fetch_fini(struct http_fetch *x);

/* May be called again after `cb`. KVS_E_INVALID: http_request.h refuses a part of the request;
 * KVS_E_NOMEM. `cb` does not run then. */
KVS_MUST_USE int http_fetch_start(struct http_fetch *x, const struct http_fetch_options *options);

/* Cancels the request: `cb` follows with this reason. Harmless if none is in progress. */
void http_fetch_cut(struct http_fetch *x, const char *why);

#endif
