/* v3lockpb.Lock and v3electionpb.Election: locks and elections for clients without a library for
 * them. Who waits is contender.c's; the rest are single transactions and reads. */
#include "base/view.h"
#include "node/contender.h"
#include "node/service.h"
#include "rpc/recipe_pb.h"

/* Moves the encoding into the answer. */
static void
recipe_reply(struct service_call *c, const struct pb_message *message, struct recipe_resp *resp)
{
    struct buf b;

    service_fill_header(c, &resp->header);
    buf_init(&b);
    pb_encode(&b, message, resp);
    service_reply_buf(c, &b);
}

/* NULL: answered. */
static struct recipe_req *recipe_decode(struct service_call *c, const struct pb_message *message)
{
    struct recipe_req *req = arena_calloc(rpc_call_arena(c->rpc), 1, sizeof *req);

    if (req == NULL) {
        service_fail(c, KVS_E_NOMEM);
        return NULL;
    }
    return service_decoded(
               c, pb_decode(rpc_call_arena(c->rpc), rpc_call_request(c->rpc), message, req))
               ? req
               : NULL;
}

/* --- Lock and Campaign ------------------------------------------------------------------------ */

static void recipe_contend(struct service_call *c,
                           const struct pb_message *message,
                           void (*turn)(struct contender *contender))
{
    const struct recipe_req *req = recipe_decode(c, message);
    struct contender *contender;

    if (req == NULL) {
        return;
    }
    contender = arena_calloc(rpc_call_arena(c->rpc), 1, sizeof *contender);
    if (contender == NULL) {
        service_fail(c, KVS_E_NOMEM);
        return;
    }
    contender->call = c;
    contender->name = req->name;
    contender->value = req->value;
    contender->lease = req->lease;
    contender->turn = turn;
    contender_start(contender);
}

static kvs_revision recipe_revision(const struct service_call *c)
{
    return mvcc_revision(node_mvcc(c->service->node));
}

static void lock_turn(struct contender *c)
{
    struct recipe_resp resp = {.header.revision = recipe_revision(c->call), .key = c->key};

    recipe_reply(c->call, &recipe_pb_lock_resp, &resp);
}

static void lock_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);

    if (c != NULL) {
        recipe_contend(c, &recipe_pb_lock_req, lock_turn);
    }
}

static void campaign_turn(struct contender *c)
{
    struct recipe_resp resp = {
        .header.revision = recipe_revision(c->call),
        /* The contender's name ends with the slash before the lease. */
        .leader = {view_make(c->name.data, c->name.len - 1), c->key, c->created, c->lease},
    };

    recipe_reply(c->call, &recipe_pb_campaign_resp, &resp);
}

static void campaign_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);

    if (c != NULL) {
        recipe_contend(c, &recipe_pb_campaign_req, campaign_turn);
    }
}

/* --- Unlock, Proclaim, Resign ----------------------------------------------------------------- */

static void recipe_written_cb(struct node_write *w)
{
    struct service_call *c = container_of(w, struct service_call, u.write);
    struct recipe_resp resp = {.header.revision = w->result.revision};

    if (service_write_ok(c)) {
        recipe_reply(c, &recipe_pb_header_resp, &resp);
    }
}

static void unlock_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    const struct recipe_req *req = c == NULL ? NULL : recipe_decode(c, &recipe_pb_unlock_req);

    if (req != NULL) {
        const struct kvs_delete_req del = {.key = req->key};

        service_write_submit(c, recipe_written_cb,
                             node_delete(c->service->node, &del, service_write(c)));
    }
}

/* Does `op` if the leader's key is still the one of its election. */
static void recipe_as_leader(struct service_call *c,
                             const struct recipe_leader *leader,
                             struct kvs_op *op,
                             void (*cb)(struct node_write *w))
{
    struct kvs_compare same = {
        .target = KVS_COMPARE_CREATE, .key = leader->key, .number = leader->created};
    const struct kvs_txn_req txn = {
        .compares = &same, .n_compares = 1, .success = op, .n_success = 1};

    service_write_submit(c, cb, node_txn(c->service->node, &txn, service_write(c)));
}

static bool recipe_has_leader(struct service_call *c, const struct recipe_req *req)
{
    if (req != NULL && !req->has_leader) {
        rpc_fail(c->rpc, RPC_UNKNOWN, "\"leader\" field must be provided");
    }
    return req != NULL && req->has_leader;
}

static void proclaim_cb(struct node_write *w)
{
    struct service_call *c = container_of(w, struct service_call, u.write);

    if (w->status == 0 && w->result.status == 0 && !w->result.u.txn.succeeded) {
        rpc_fail(c->rpc, RPC_UNKNOWN, "election: not leader");
    } else {
        recipe_written_cb(w);
    }
}

static void proclaim_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    const struct recipe_req *req = c == NULL ? NULL : recipe_decode(c, &recipe_pb_proclaim_req);

    if (c != NULL && recipe_has_leader(c, req)) {
        struct kvs_op put = {
            .type = KVS_OP_PUT,
            .u.put = {.key = req->leader.key, .value = req->value, .lease = req->leader.lease}};

        recipe_as_leader(c, &req->leader, &put, proclaim_cb);
    }
}

static void resign_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    const struct recipe_req *req = c == NULL ? NULL : recipe_decode(c, &recipe_pb_resign_req);

    if (c != NULL && recipe_has_leader(c, req)) {
        struct kvs_op del = {.type = KVS_OP_DELETE, .u.del = {.key = req->leader.key}};

        recipe_as_leader(c, &req->leader, &del, recipe_written_cb);
    }
}

/* --- Leader and Observe ----------------------------------------------------------------------- */

/* The oldest key below the name; in `arena`. KVS_E_NOT_FOUND: nobody leads. */
static int recipe_find_leader(struct node *n,
                              struct kvs_view from,
                              struct kvs_view end,
                              struct arena *arena,
                              struct kvs_kv *ret_kv)
{
    const struct kvs_range_req req = {.key = from,
                                      .range_end = end,
                                      .limit = 1,
                                      .sort_order = KVS_SORT_ASCEND,
                                      .sort_target = KVS_SORT_CREATE};
    struct kvs_range_resp resp;
    struct mvcc_read read;
    int err;

    mvcc_read_begin(node_mvcc(n), &read);
    err = mvcc_range(&read, &req, arena, &resp);
    if (err == 0 && resp.n_kvs == 0) {
        err = KVS_E_NOT_FOUND;
    }
    if (err == 0) {
        *ret_kv = resp.kvs[0];
        err = arena_copy(arena, resp.kvs[0].key, &ret_kv->key);
    }
    if (err == 0) {
        err = arena_copy(arena, resp.kvs[0].value, &ret_kv->value);
    }
    err = mvcc_confirm(node_mvcc(n), err);
    mvcc_read_end(&read);
    return err;
}

/* All keys below "name/": up to "name0". */
static int recipe_range(struct arena *arena,
                        struct kvs_view name,
                        struct kvs_view *ret_from,
                        struct kvs_view *ret_end)
{
    BUF(b);
    int err;

    buf_append_view(&b, name);
    buf_append_str(&b, "/");
    err = b.failed ? KVS_E_NOMEM : arena_copy(arena, buf_view(&b), ret_from);
    if (err == 0) {
        b.data[b.len - 1]++;
        err = arena_copy(arena, buf_view(&b), ret_end);
    }
    return err;
}

static void leader_cb(struct node_read *r)
{
    struct service_call *c = container_of(r, struct service_call, u.read);
    const struct recipe_req *req = c->request;
    struct arena *arena = rpc_call_arena(c->rpc);
    struct recipe_resp resp = {.header.revision = recipe_revision(c), .has_kv = true};
    struct kvs_view from;
    struct kvs_view end;
    int err = r->status != 0 ? r->status : recipe_range(arena, req->name, &from, &end);

    if (err == 0) {
        err = service_check_read(c, from, end);
    }
    if (err == 0) {
        err = recipe_find_leader(c->service->node, from, end, arena, &resp.kv);
    }
    if (err == KVS_E_NOT_FOUND) {
        rpc_fail(c->rpc, RPC_UNKNOWN, "election: no leader");
    } else if (err != 0) {
        service_fail(c, err);
    } else {
        recipe_reply(c, &recipe_pb_leader_resp, &resp);
    }
}

static void leader_canceled(struct rpc_call *rpc)
{
    struct service_call *c = rpc_call_user(rpc);

    node_read_cancel(c->service->node, &c->u.read);
    service_fail(c, KVS_E_CANCELED);
}

static void leader_handle(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct recipe_req *req = c == NULL ? NULL : recipe_decode(c, &recipe_pb_leader_req);
    int err;

    if (req == NULL) {
        return;
    }
    c->request = req;
    c->u.read.cb = leader_cb;
    err = node_read(c->service->node, &c->u.read);
    if (err != 0) {
        service_fail(c, err);
        return;
    }
    rpc_call_set_user(rpc, c);
    rpc_call_on_cancel(rpc, leader_canceled);
}

/* One client that follows who leads. */
struct observer {
    struct service_stream stream;
    struct service *service;
    struct kvs_view from;
    struct kvs_view end;
    struct node_watch watch;
    bool watches;
    kvs_revision told; /* the change of the leader's key that was sent last */
};

static int observer_tell(struct observer *o)
{
    struct node *n = o->service->node;
    struct recipe_resp resp = {.header = node_header(n), .has_kv = true};
    ARENA(arena);
    BUF(b);
    int err;

    err = recipe_find_leader(n, o->from, o->end, &arena, &resp.kv);
    if (err == 0 && resp.kv.mod_revision != o->told) {
        o->told = resp.kv.mod_revision;
        pb_encode(&b, &recipe_pb_leader_resp, &resp);
        err = b.failed ? KVS_E_NOMEM : rpc_stream_send_copy(o->stream.call, buf_view(&b));
    }
    return err == KVS_E_NOT_FOUND || err == KVS_E_CLOSED ? 0 : err;
}

static void observer_on_effect(struct node_watch *w, const struct watch_effect *effect)
{
    struct observer *o = container_of(w, struct observer, watch);
    int err = effect->type == WATCH_EFFECT_CANCELED ? KVS_E_COMPACTED : observer_tell(o);

    node_watch_drained(o->service->node, w, effect->cost_bytes);
    if (err != 0) {
        rpc_stream_finish(o->stream.call, (enum rpc_status)kvs_err_grpc_status(err),
                          kvs_strerror(err));
    }
}

static void observer_on_closed(struct rpc_call *rpc, bool canceled)
{
    struct observer *o = container_of(rpc_call_user(rpc), struct observer, stream);

    (void)canceled;
    if (o->watches) {
        node_watch_close(o->service->node, &o->watch);
    }
    service_stream_end(&o->stream);
}

static int observer_begin(struct observer *o)
{
    const struct kvs_watch_create_req req = {.key = o->from, .range_end = o->end};
    struct node *n = o->service->node;
    int err;

    o->watch.send = observer_on_effect;
    err = node_watch_open(n, RPC_QUEUE_HIGH, &o->watch);
    o->watches = err == 0;
    return err != 0 ? err : node_watch_create(n, &o->watch, &req); /* tells of the present, too */
}

static void observe_handle(void *ctx, struct rpc_call *rpc)
{
    static const struct rpc_stream_ops ops = {.on_closed = observer_on_closed};
    struct service_call *c = service_call_new(ctx, rpc);
    const struct recipe_req *req = c == NULL ? NULL : recipe_decode(c, &recipe_pb_leader_req);
    struct observer *o;
    int err;

    if (req == NULL) {
        return;
    }
    o = arena_calloc(rpc_call_arena(rpc), 1, sizeof *o);
    err = o == NULL ? KVS_E_NOMEM : recipe_range(rpc_call_arena(rpc), req->name, &o->from, &o->end);
    if (err != 0) {
        service_fail(c, err);
        return;
    }
    o->service = ctx;
    if (!service_permit_read(c, o->from, o->end) ||
        !service_stream_start(ctx, &o->stream, rpc, &ops)) {
        return;
    }
    err = observer_begin(o);
    if (err != 0) {
        rpc_stream_finish(rpc, (enum rpc_status)kvs_err_grpc_status(err), kvs_strerror(err));
    }
}

int service_recipe_register(struct service *s)
{
    static const struct {
        const char *path;
        enum rpc_kind kind;
        rpc_handler handler;
    } methods[] = {
        {"/v3lockpb.Lock/Lock", RPC_UNARY, lock_handle},
        {"/v3lockpb.Lock/Unlock", RPC_UNARY, unlock_handle},
        {"/v3electionpb.Election/Campaign", RPC_UNARY, campaign_handle},
        {"/v3electionpb.Election/Proclaim", RPC_UNARY, proclaim_handle},
        {"/v3electionpb.Election/Leader", RPC_UNARY, leader_handle},
        {"/v3electionpb.Election/Observe", RPC_SERVER_STREAM, observe_handle},
        {"/v3electionpb.Election/Resign", RPC_UNARY, resign_handle},
    };

    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        int err = service_method(s, methods[i].path, methods[i].kind, methods[i].handler);

        if (err != 0) {
            return err;
        }
    }
    return 0;
}
