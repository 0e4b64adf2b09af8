/* Clients on a socket that another process has connected (loop/handover.h). Both take the socket.
 */
#ifndef RPC_RPC_HANDOVER_H
#define RPC_RPC_HANDOVER_H

#include "rpc/rpc_client.h"
#include "rpc/rpc_exchange.h"

/* As rpc_exchange_start. NULL if out of memory. */
struct rpc_exchange *rpc_exchange_start_on(struct loop *l,
                                           int socket,
                                           const struct net_addr *target,
                                           struct tls_context *tls,
                                           struct kvs_view request,
                                           const struct rpc_exchange_ops *ops,
                                           void *ctx);

/* Right after rpc_client_new. The client never makes another connection. KVS_E_NOMEM. */
KVS_MUST_USE int rpc_client_use_socket(struct rpc_client *c, int socket);

#endif
