/* Further requests on the connection of an exchange, one after the other. Loop thread. */
#ifndef RPC_RPC_EXCHANGE_REUSE_H
#define RPC_RPC_EXCHANGE_REUSE_H

#include "rpc/rpc_exchange.h"

/* If the server keeps the connection open, a complete response now ends with `on_idle` instead of
 * on_end. Then send the next request with rpc_exchange_write, or close the exchange. */
void rpc_exchange_reuse(struct rpc_exchange *e, void (*on_idle)(void *ctx));

#endif
