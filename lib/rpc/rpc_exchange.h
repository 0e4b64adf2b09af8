/* One HTTP/1.1 request on a connection of its own, for servers that are not ours: kubelets, pods.
 * The answer comes as it arrives; after a 101, or a 200 to CONNECT, the connection carries bytes
 * both ways.
 *
 *   start -> on_head -> on_data ... -> on_end
 *      `--------------------------------^  no answer, or none that could be understood
 *
 * Loop's thread. No callback runs inside a function that the owner calls. */
#ifndef RPC_RPC_EXCHANGE_H
#define RPC_RPC_EXCHANGE_H

#include <stdbool.h>
#include <stddef.h>

#include "loop/stream.h"
#include "rpc/rpc_server.h"

struct rpc_exchange;

/* A proxy that makes tunnels, with HTTP's CONNECT or with SOCKS 5. */
struct rpc_proxy {
    struct net_addr address;
    struct tls_context *tls; /* towards the proxy; NULL: in the clear */
    const char *fields;      /* more for CONNECT, each with its line end; may be NULL */
    bool is_socks;
    struct kvs_view user; /* for SOCKS; empty: none */
    struct kvs_view password;
};

struct rpc_exchange_ops {
    /* Status and fields, names in lower case; they die with the callback. */
    void (*on_head)(void *ctx,
                    unsigned status,
                    const struct rpc_http_field *fields,
                    size_t n_fields);
    /* A piece of the body, or of what follows a 101. Dies with the callback. */
    void (*on_data)(void *ctx, struct kvs_view data);
    /* The queue has room again (rpc_exchange_is_full). Optional. */
    void (*on_writable)(void *ctx);
    /* The last callback: the exchange is gone afterwards. `err` 0: the answer was complete, or we
     * closed; else `text` says why there is no more of it: "dial tcp 10.0.0.1:80: connect:
     * connection refused". */
    void (*on_end)(void *ctx, int err, const char *text);
};

/* Connects, and sends `request`: head and body as they go out, copied. `tls` NULL: in the clear;
 * borrowed until on_end, as `ops` are. `is_head`: the answer has no body, whatever it says.
 * KVS_E_NOMEM. */
KVS_MUST_USE int rpc_exchange_start(struct loop *l,
                                    const struct net_addr *target,
                                    struct tls_context *tls,
                                    struct kvs_view request,
                                    bool is_head,
                                    const struct rpc_exchange_ops *ops,
                                    void *ctx,
                                    struct rpc_exchange **ret_exchange);

/* The same through `proxy` (NULL: directly), whose TLS context is borrowed until on_end. The proxy
 * resolves the name of the target. */
KVS_MUST_USE int rpc_exchange_start_via(struct loop *l,
                                        const struct rpc_proxy *proxy,
                                        const struct net_addr *target,
                                        struct tls_context *tls,
                                        struct kvs_view request,
                                        bool is_head,
                                        const struct rpc_exchange_ops *ops,
                                        void *ctx,
                                        struct rpc_exchange **ret_exchange);

/* Sends further bytes. Copies. KVS_E_NOMEM, KVS_E_CLOSED (on_end tells the rest). */
KVS_MUST_USE int rpc_exchange_write(struct rpc_exchange *e, struct kvs_view data);

/* Time to stop writing; on_writable is sure to come. */
bool rpc_exchange_is_full(const struct rpc_exchange *e);

/* True while the server has not acknowledged everything that was written. */
bool rpc_exchange_is_sending(const struct rpc_exchange *e);
/* True while bytes of the server wait to be read. */
bool rpc_exchange_has_unread(const struct rpc_exchange *e);

/* Holds the server back. What has already been received may still come. */
void rpc_exchange_pause(struct rpc_exchange *e);
void rpc_exchange_resume(struct rpc_exchange *e);

/* Ends it: what is queued still leaves, nothing more is delivered but on_end. Twice is harmless. */
void rpc_exchange_close(struct rpc_exchange *e);

/* Ends it at once: on_end follows with KVS_E_CLOSED and `why`, if it was still open. */
void rpc_exchange_cut(struct rpc_exchange *e, const char *why);

#endif
