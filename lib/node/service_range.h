/* The reads of etcdserverpb.KV. Both answer the call, now or later. */
#ifndef NODE_SERVICE_RANGE_H
#define NODE_SERVICE_RANGE_H

#include "node/service_unary.h"

/* The handler of Range; `ctx` is the service. */
void service_range(void *ctx, struct rpc_call *rpc);

/* A transaction that cannot write. `req` lives in the call. */
void service_read_txn(struct service_call *c, struct kvs_txn_req *req);

#endif
