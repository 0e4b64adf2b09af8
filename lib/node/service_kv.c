/* etcdserverpb.KV. A write waits to be applied; reads are in service_range.c. */
#include "node/service.h"
#include "node/service_range.h"
#include "node/service_unary.h"
#include "rpc/etcd_pb.h"

/* --- Put, DeleteRange, Compact --------------------------------------------------------------- */

static void put_done(struct node_write *w)
{
    struct service_call *c = container_of(w, struct service_call, u.write);

    if (service_write_ok(c)) {
        service_fill_header(c, &w->result.u.put.header);
        SERVICE_REPLY(c, put_resp, &w->result.u.put);
    }
}

static void put_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_put_req req;

    if (c != NULL && SERVICE_DECODE(c, put_req, &req)) {
        service_write_submit(c, put_done, node_put(c->service->node, &req, service_write(c)));
    }
}

static void delete_done(struct node_write *w)
{
    struct service_call *c = container_of(w, struct service_call, u.write);

    if (service_write_ok(c)) {
        service_fill_header(c, &w->result.u.del.header);
        SERVICE_REPLY(c, delete_resp, &w->result.u.del);
    }
}

static void delete_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_delete_req req;

    if (c != NULL && SERVICE_DECODE(c, delete_req, &req)) {
        service_write_submit(c, delete_done, node_delete(c->service->node, &req, service_write(c)));
    }
}

static void compact_done(struct node_write *w)
{
    struct service_call *c = container_of(w, struct service_call, u.write);

    if (service_write_ok(c)) {
        service_fill_header(c, &w->result.u.compact.header);
        SERVICE_REPLY(c, compact_resp, &w->result.u.compact);
    }
}

static void compact_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_compact_req req;

    if (c != NULL && SERVICE_DECODE(c, compact_req, &req)) {
        service_write_submit(c, compact_done,
                             node_compact(c->service->node, &req, service_write(c)));
    }
}

/* --- Txn ------------------------------------------------------------------------------------- */

static void txn_done(struct node_write *w)
{
    struct service_call *c = container_of(w, struct service_call, u.write);

    if (service_write_ok(c)) {
        service_fill_header(c, &w->result.u.txn.header);
        SERVICE_REPLY(c, txn_resp, &w->result.u.txn);
    }
}

static void txn_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_txn_req *req;

    if (c == NULL) {
        return;
    }
    req = arena_alloc(rpc_call_arena(rpc), sizeof *req);
    if (req == NULL) {
        service_fail(c, KVS_E_NOMEM);
        return;
    }
    if (!SERVICE_DECODE(c, txn_req, req)) {
        return;
    }
    if (mvcc_txn_is_readonly(req)) {
        service_read_txn(c, req);
        return;
    }
    service_write_submit(c, txn_done, node_txn(c->service->node, req, service_write(c)));
}

int service_kv_register(struct service *s)
{
    static const struct {
        const char *path;
        rpc_handler handler;
    } methods[] = {
        {"/etcdserverpb.KV/Range", service_range},       {"/etcdserverpb.KV/Put", put_handle},
        {"/etcdserverpb.KV/DeleteRange", delete_handle}, {"/etcdserverpb.KV/Txn", txn_handle},
        {"/etcdserverpb.KV/Compact", compact_handle},
    };

    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        int err = service_method(s, methods[i].path, RPC_UNARY, methods[i].handler);

        if (err != 0) {
            return err;
        }
    }
    return 0;
}
