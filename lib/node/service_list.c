/* KV.RangeStream: a range in several messages, as etcd 3.7 has it. All show one revision; header,
 * count and `more` come with the last. Each is read for itself, so that a slow client keeps no view
 * of the store; if the revision is compacted meanwhile, the client begins again. */
#include "node/service.h"
#include "node/service_unary.h"
#include "rpc/etcd_pb.h"

enum {
    LIST_FIRST_KEYS = 10, /* few at first: most ranges are short */
    LIST_KEYS_MAX = 10000,
    LIST_BYTES = 256 * 1024 /* a message is about so long */
};

/* RangeStreamResponse */
struct list_resp {
    struct kvs_range_resp range_response;
};
static const struct pb_field list_resp_fields[] = {
    {.number = 1,
     .kind = PB_MSG,
     .has_at = PB_ALWAYS,
     .message = &etcd_pb_range_resp,
     .name = "range_response"},
};
static const struct pb_message list_resp_pb = {.name = "RangeStreamResponse",
                                               .fields = list_resp_fields,
                                               .n_fields = ARRAY_LEN(list_resp_fields),
                                               .size_bytes = sizeof(struct list_resp),
                                               .case_at = PB_ABSENT};

struct list_call {
    struct service_stream stream;
    struct service *service;
    struct service_call *call;
    struct kvs_header header; /* as of the first read */
    struct kvs_range_req req; /* of what is left */
    int64_t page;             /* keys of the next message */
    int64_t count;            /* of the whole range; -1: not known yet */
    struct buf next;          /* the key to go on with */
    struct node_read read;
    bool reads;
    bool ended;
};

static struct list_call *list_of(struct rpc_call *rpc)
{
    return container_of(rpc_call_user(rpc), struct list_call, stream);
}

static void list_fail(struct list_call *l, int err)
{
    l->ended = true;
    rpc_stream_finish(l->stream.call, (enum rpc_status)kvs_err_grpc_status(err), kvs_strerror(err));
}

/* Behind the last key that was sent. */
static int list_go_on(struct list_call *l, const struct kvs_range_resp *resp, size_t bytes)
{
    buf_clear(&l->next);
    buf_append_view(&l->next, resp->kvs[resp->n_kvs - 1].key);
    buf_append_u8(&l->next, 0);
    l->req.key = buf_view(&l->next);
    l->req.limit -= l->req.limit > 0 ? (int64_t)resp->n_kvs : 0;
    if (bytes < LIST_BYTES / 2 && l->page < LIST_KEYS_MAX) {
        l->page *= 2;
    } else if (bytes > LIST_BYTES && l->page > 1) {
        l->page /= 2;
    }
    return l->next.failed ? KVS_E_NOMEM : 0;
}

static int list_send(struct list_call *l, struct list_resp *resp)
{
    bool is_cut = l->req.limit > 0 && l->req.limit <= l->page;
    struct kvs_range_resp *r = &resp->range_response;
    bool last = !r->more || is_cut || l->req.count_only;
    BUF(b);
    int err;

    r->header = last ? l->header : (struct kvs_header){0};
    r->count = last ? l->count : 0;
    r->more = last && r->more;
    pb_encode(&b, &list_resp_pb, resp);
    err = mvcc_confirm(node_mvcc(l->service->node), b.failed ? KVS_E_NOMEM : 0);
    if (err == 0) {
        err = rpc_stream_send_copy(l->stream.call, buf_view(&b));
    }
    if (err == 0 && !last) {
        err = list_go_on(l, r, b.len);
    }
    if (err == 0 && last) {
        l->ended = true;
        rpc_stream_finish(l->stream.call, RPC_OK, NULL);
    }
    return err;
}

static int list_step(struct list_call *l)
{
    struct kvs_range_req req = l->req;
    struct list_resp resp;
    struct mvcc_read read;
    ARENA(arena);
    int err;

    req.limit = l->req.limit > 0 && l->req.limit < l->page ? l->req.limit : l->page;
    mvcc_read_begin(node_mvcc(l->service->node), &read);
    err = mvcc_range(&read, &req, &arena, &resp.range_response);
    if (err == 0) {
        l->count = l->count < 0 ? resp.range_response.count : l->count;
        err = list_send(l, &resp);
    }
    mvcc_read_end(&read);
    return err;
}

/* One message a turn: others are served in between. */
static void list_turn(struct rpc_call *rpc)
{
    struct list_call *l = list_of(rpc);
    int err;

    if (l->ended || l->reads || rpc_queue_is_full(rpc)) {
        return; /* on_writable goes on */
    }
    err = list_step(l);
    if (err != 0) {
        list_fail(l, err);
    } else if (!l->ended) {
        rpc_call_in_turn(rpc, list_turn);
    }
}

static void list_begin(struct list_call *l)
{
    l->header = node_header(l->service->node);
    if (l->req.revision <= 0) {
        l->req.revision = l->header.revision;
    }
    rpc_call_in_turn(l->stream.call, list_turn);
}

static void list_read_cb(struct node_read *r)
{
    struct list_call *l = container_of(r, struct list_call, read);
    /* The entries that the read has waited for may have changed who is permitted. */
    int err =
        r->status != 0 ? r->status : service_check_read(l->call, l->req.key, l->req.range_end);

    l->reads = false;
    if (err != 0) {
        list_fail(l, err);
    } else {
        list_begin(l);
    }
}

static void list_on_closed(struct rpc_call *rpc, bool canceled)
{
    struct list_call *l = list_of(rpc);

    (void)canceled;
    if (l->reads) {
        node_read_cancel(l->service->node, &l->read);
    }
    buf_fini(&l->next);
    service_stream_end(&l->stream);
}

static bool list_is_supported(struct rpc_call *rpc, const struct kvs_range_req *req)
{
    const char *what = NULL;

    if (req->sort_order != KVS_SORT_NONE || req->sort_target != KVS_SORT_KEY) {
        what = "RangeStream does not support custom sort orders";
    } else if (req->min_mod_revision != 0 || req->max_mod_revision != 0 ||
               req->min_create_revision != 0 || req->max_create_revision != 0) {
        what = "RangeStream does not support revision filters";
    }
    if (what != NULL) {
        rpc_fail(rpc, RPC_UNIMPLEMENTED, what);
    }
    return what == NULL;
}

static void list_start(struct list_call *l)
{
    int err;

    if (l->req.serializable) {
        list_begin(l);
        return;
    }
    l->read.cb = list_read_cb;
    l->reads = true;
    err = node_read(l->service->node, &l->read);
    if (err != 0) {
        l->reads = false;
        list_fail(l, err);
    }
}

static void list_handle(void *ctx, struct rpc_call *rpc)
{
    static const struct rpc_stream_ops ops = {.on_writable = list_turn,
                                              .on_closed = list_on_closed};
    struct service_call *c = service_call_new(ctx, rpc);
    struct list_call *l = c == NULL ? NULL : arena_calloc(rpc_call_arena(rpc), 1, sizeof *l);
    int err;

    if (l == NULL) {
        if (c != NULL) {
            service_fail(c, KVS_E_NOMEM);
        }
        return;
    }
    if (!SERVICE_DECODE(c, range_req, &l->req) || !list_is_supported(rpc, &l->req)) {
        return;
    }
    err = mvcc_range_check(&l->req);
    if (err == 0) {
        err = node_read_check(c->service->node, l->req.serializable);
    }
    if (err != 0) {
        service_fail(c, err);
        return;
    }
    l->service = ctx;
    l->call = c;
    l->page = LIST_FIRST_KEYS;
    l->count = -1;
    buf_init(&l->next);
    if (service_permit_read(c, l->req.key, l->req.range_end) &&
        service_stream_start(ctx, &l->stream, rpc, &ops)) {
        list_start(l);
    }
}

int service_list_register(struct service *s)
{
    return service_method(s, "/etcdserverpb.KV/RangeStream", RPC_SERVER_STREAM, list_handle);
}
