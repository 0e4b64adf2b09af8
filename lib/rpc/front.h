/* An HTTP server in two processes. A child without rights has the ports, and ends TLS and HTTP. The
 * parent's handlers get the usual calls of rpc_server.h, but without a body, and with only the
 * header fields that front_wire.c lists. The child vouches for a client's certificate.
 *
 * For programs that call kvs_alloc_exit_on_failure. Loop thread. */
#ifndef RPC_FRONT_H
#define RPC_FRONT_H

#include "rpc/rpc_server.h"

struct rpc_front;

/* The child: runs the loop until the parent is gone, and frees nothing. `policy` may be NULL. */
void rpc_front_serve(struct loop *l, int socket, struct log *log, const struct tls_policy *policy);

/* The parent. Borrows `socket`. After `on_lost`, which is as in loop/channel.h, nothing is served
 * any more. */
struct rpc_front *
rpc_front_open(struct loop *l, int socket, void (*on_lost)(void *ctx, const char *why), void *ctx);

/* As rpc_server_free. The child ends. */
void rpc_front_close(struct rpc_front *f);

/* PEM texts for new connections, which the caller has checked. `ca` is empty if clients have no
 * certificates. Call it before the first port with TLS is opened. */
void rpc_front_use_tls(struct rpc_front *f,
                       struct kvs_view cert,
                       struct kvs_view key,
                       struct kvs_view ca);

/* Opens a port, with TLS if `addr` says so. Errors as rpc_listen. */
KVS_MUST_USE int rpc_front_listen(struct rpc_front *f,
                                  const struct net_addr *addr,
                                  unsigned tag,
                                  rpc_handler handler,
                                  void *ctx,
                                  struct kvs_error *error);

/* Closes the ports that have this `ctx`. They are free a moment later. */
void rpc_front_unlisten(struct rpc_front *f, const void *ctx);

#endif
