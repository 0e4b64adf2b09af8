/* kvstore.Limits, which etcd does not have: proto/limits.proto. */
#include "node/service_unary.h"

static void limit_done(struct node_write *w)
{
    struct service_call *c = container_of(w, struct service_call, u.write);

    if (service_write_ok(c)) {
        service_fill_header(c, &w->result.u.limit.header);
        SERVICE_REPLY(c, limit_resp, &w->result.u.limit);
    }
}

static void limits_list(struct service_call *c)
{
    struct kvs_limit_list_resp resp = {.header = node_header(c->service->node)};

    if (apply_limits_list(node_apply(c->service->node), rpc_call_arena(c->rpc), &resp) != 0) {
        service_fail(c, KVS_E_NOMEM);
        return;
    }
    SERVICE_REPLY(c, limit_resp, &resp);
}

static void limit_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_limit_req req;

    if (c == NULL || !SERVICE_DECODE(c, limit_req, &req) || !service_permit_root(c)) {
        return;
    }
    if (!req.set) {
        limits_list(c);
        return;
    }
    service_write_submit(c, limit_done, node_limit(c->service->node, &req.limit, service_write(c)));
}

int service_limits_register(struct service *s)
{
    return service_method(s, "/kvstore.Limits/Limit", RPC_UNARY, limit_handle);
}
