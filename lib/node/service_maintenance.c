/* etcdserverpb.Maintenance: what operators do to one member. */
#include "base/assert.h"
#include "base/view.h"
#include "node/service.h"
#include "node/service_unary.h"
#include "rpc/etcd_pb.h"

/* --- Status, Defragment --- */

static void status_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_status_resp resp;
    int err;

    if (c == NULL || !service_permit_user(c)) {
        return;
    }
    err = node_status(c->service->node, rpc_call_arena(rpc), &resp);
    if (err != 0) {
        service_fail(c, err);
        return;
    }
    SERVICE_REPLY(c, status_resp, &resp);
}

static void defragment_done(struct node_shrink *s)
{
    struct service_call *c = container_of(s, struct service_call, u.shrink);
    struct kvs_defragment_resp resp = {0};

    if (s->status != 0) {
        service_fail(c, s->status);
        return;
    }
    service_times_add(&c->service->times, TIMED_DEFRAG,
                      clock_ns(loop_clock(c->service->loop)) - c->begun_ns);
    SERVICE_REPLY(c, defragment_resp, &resp);
}

static void defragment_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);

    if (c != NULL && service_permit_root(c)) {
        c->begun_ns = clock_ns(loop_clock(c->service->loop));
        c->u.shrink.cb = defragment_done;
        node_shrink(c->service->node, &c->u.shrink);
    }
}

/* --- Alarm --- */

static void alarm_done(struct node_write *w)
{
    struct service_call *c = container_of(w, struct service_call, u.write);

    if (service_write_ok(c)) {
        service_fill_header(c, &w->result.u.alarm.header);
        SERVICE_REPLY(c, alarm_resp, &w->result.u.alarm);
    }
}

static void alarm_get(struct service_call *c, const struct kvs_alarm_req *req)
{
    struct kvs_alarm_list_resp resp = {.header = node_header(c->service->node)};
    size_t n_alarms;
    const struct kvs_alarm *alarms = apply_alarms(node_apply(c->service->node), &n_alarms);

    resp.alarms = arena_calloc(rpc_call_arena(c->rpc), n_alarms, sizeof *resp.alarms);
    if (resp.alarms == NULL) {
        service_fail(c, KVS_E_NOMEM);
        return;
    }
    for (size_t i = 0; i < n_alarms; i++) {
        bool wanted = (req->type == KVS_ALARM_NONE || req->type == alarms[i].type) &&
                      (req->member_id == 0 || req->member_id == alarms[i].member_id);

        if (wanted) {
            resp.alarms[resp.n_alarms++] = alarms[i];
        }
    }
    SERVICE_REPLY(c, alarm_resp, &resp);
}

static void alarm_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_alarm_req req;

    if (c == NULL || !SERVICE_DECODE(c, alarm_req, &req)) {
        return;
    }
    if (req.action == KVS_ALARM_GET) {
        if (service_permit_user(c)) {
            alarm_get(c, &req);
        }
        return;
    }
    service_write_submit(c, alarm_done, node_alarm(c->service->node, &req, service_write(c)));
}

/* --- Hash, HashKV --- */

/* The protocol has room for 32 bits. */
static uint32_t hash_fold(uint64_t hash)
{
    return (uint32_t)(hash ^ (hash >> 32));
}

static void hash_cb(struct node_hash *h)
{
    struct service_call *c = container_of(h, struct service_call, u.hash);
    struct kvs_hash_resp resp = {.hash = hash_fold(h->result.hash)};

    if (h->status != 0) {
        service_fail(c, h->status);
        return;
    }
    resp.header = node_header(c->service->node);
    SERVICE_REPLY(c, hash_resp, &resp);
}

static void hash_kv_cb(struct node_hash *h)
{
    struct service_call *c = container_of(h, struct service_call, u.hash);
    struct kvs_hash_kv_resp resp = {
        .hash = hash_fold(h->result.hash),
        /* As etcd says that nothing was compacted yet. */
        .compact_revision = h->result.compact_revision > 0 ? h->result.compact_revision : -1,
        .hash_revision = h->result.revision,
    };

    if (h->status != 0) {
        service_fail(c, h->status);
        return;
    }
    resp.header = node_header(c->service->node);
    resp.header.revision = h->result.current_revision;
    SERVICE_REPLY(c, hash_kv_resp, &resp);
}

static void
hash_submit(struct service_call *c, kvs_revision revision, void (*cb)(struct node_hash *h))
{
    int err;

    c->u.hash.cb = cb;
    err = node_hash(c->service->node, revision, &c->u.hash);
    if (err != 0) {
        service_fail(c, err);
    }
}

static void hash_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);

    if (c != NULL && service_permit_root(c)) {
        hash_submit(c, 0, hash_cb);
    }
}

static void hash_kv_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_hash_kv_req req;

    if (c != NULL && SERVICE_DECODE(c, hash_kv_req, &req) && service_permit_root(c)) {
        hash_submit(c, req.revision, hash_kv_cb);
    }
}

/* --- MoveLeader --- */

static void move_leader_cb(struct replica_transfer *transfer)
{
    struct service_call *c = container_of(transfer, struct service_call, u.transfer.transfer);
    struct kvs_move_leader_resp resp = {0};

    if (transfer->status != 0) {
        service_fail(c, transfer->status);
        return;
    }
    SERVICE_REPLY(c, move_leader_resp, &resp);
}

static void move_leader_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_move_leader_req req;
    int err;

    if (c == NULL || !SERVICE_DECODE(c, move_leader_req, &req) || !service_permit_root(c)) {
        return;
    }
    c->u.transfer.transfer.cb = move_leader_cb;
    if (req.target_id == 0) {
        err = replica_is_leader(node_replica(c->service->node)) ? KVS_E_BAD_LEADER_TRANSFEREE
                                                                : KVS_E_NOT_LEADER;
    } else {
        err = node_move_leader(c->service->node, req.target_id, &c->u.transfer);
    }
    if (err != 0) {
        service_fail(c, err);
    }
}

int service_maintenance_register(struct service *s)
{
    static const struct {
        const char *path;
        enum rpc_kind kind;
        rpc_handler handler;
    } methods[] = {
        {"/etcdserverpb.Maintenance/Alarm", RPC_UNARY, alarm_handle},
        {"/etcdserverpb.Maintenance/Status", RPC_UNARY, status_handle},
        {"/etcdserverpb.Maintenance/Defragment", RPC_UNARY, defragment_handle},
        {"/etcdserverpb.Maintenance/Hash", RPC_UNARY, hash_handle},
        {"/etcdserverpb.Maintenance/HashKV", RPC_UNARY, hash_kv_handle},
        {"/etcdserverpb.Maintenance/Snapshot", RPC_SERVER_STREAM, service_snapshot},
        {"/etcdserverpb.Maintenance/MoveLeader", RPC_UNARY, move_leader_handle},
        {"/etcdserverpb.Maintenance/Downgrade", RPC_UNARY, service_downgrade},
    };

    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        int err = service_method(s, methods[i].path, methods[i].kind, methods[i].handler);

        if (err != 0) {
            return err;
        }
    }
    return 0;
}
