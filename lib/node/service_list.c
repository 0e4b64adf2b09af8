/* KV.RangeStream: a range in several messages, as etcd 3.7 has it. All show one revision; header,
 * count and `more` come with the last. Each is read for itself, so that a slow client keeps no view
 * of the store; if the revision is compacted meanwhile, the client begins again. */
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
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
    struct list_page *reading; /* on a worker */
    bool reads;
    bool ended;
};

/* One message. It has its own copy of what it needs, because the stream may end while it is read.
 */
struct list_page {
    struct node_scan scan;
    struct list_call *call; /* NULL: it has ended */
    struct kvs_range_req req;
    struct kvs_header header;
    bool is_cut;   /* by the request's limit */
    int64_t count; /* as in list_call */
    bool is_last;
    size_t n_kvs;
    struct buf message;
    struct buf next; /* behind its last key */
    uint8_t keys[];
};

static void list_turn(struct rpc_call *rpc);

static struct list_call *list_of(struct rpc_call *rpc)
{
    return container_of(rpc_call_user(rpc), struct list_call, stream);
}

static void list_fail(struct list_call *l, int err)
{
    l->ended = true;
    rpc_stream_finish(l->stream.call, (enum rpc_status)kvs_err_grpc_status(err), kvs_strerror(err));
}

static int page_run(struct node_scan *scan, struct mvcc_read *read)
{
    struct list_page *p = container_of(scan, struct list_page, scan);
    struct list_resp resp;
    struct kvs_range_resp *r = &resp.range_response;
    ARENA(arena);
    int err = mvcc_range(read, &p->req, &arena, r);

    if (err != 0) {
        return err;
    }
    p->count = p->count < 0 ? r->count : p->count;
    p->is_last = !r->more || p->is_cut || p->req.count_only;
    p->n_kvs = r->n_kvs;
    if (!p->is_last) {
        buf_append_view(&p->next, r->kvs[r->n_kvs - 1].key);
        buf_append_u8(&p->next, 0);
    }
    r->header = p->is_last ? p->header : (struct kvs_header){0};
    r->count = p->is_last ? p->count : 0;
    r->more = p->is_last && r->more;
    pb_encode(&p->message, &list_resp_pb, &resp);
    return p->message.failed || p->next.failed ? KVS_E_NOMEM : 0;
}

static void list_go_on(struct list_call *l, struct list_page *p)
{
    buf_fini(&l->next);
    l->next = p->next;
    buf_init(&p->next);
    l->count = p->count;
    l->req.key = buf_view(&l->next);
    l->req.limit -= l->req.limit > 0 ? (int64_t)p->n_kvs : 0;
    if (p->message.len < LIST_BYTES / 2 && l->page < LIST_KEYS_MAX) {
        l->page *= 2;
    } else if (p->message.len > LIST_BYTES && l->page > 1) {
        l->page /= 2;
    }
    rpc_call_in_turn(l->stream.call, list_turn);
}

static void list_send(struct list_call *l, struct list_page *p, int err)
{
    l->reading = NULL;
    err = err != 0 ? err : rpc_stream_send_copy(l->stream.call, buf_view(&p->message));
    if (err != 0) {
        list_fail(l, err);
    } else if (p->is_last) {
        l->ended = true;
        rpc_stream_finish(l->stream.call, RPC_OK, NULL);
    } else {
        list_go_on(l, p);
    }
}

static void page_end(struct list_page *p, int err)
{
    mvcc_read_end(&p->scan.read);
    if (p->call != NULL) {
        list_send(p->call, p, err);
    }
    buf_fini(&p->message);
    buf_fini(&p->next);
    kvs_free(p);
}

static void page_scanned_cb(struct node_scan *scan)
{
    page_end(container_of(scan, struct list_page, scan), scan->status);
}

static struct list_page *page_new(struct list_call *l)
{
    struct kvs_view key = l->req.key;
    struct kvs_view end = l->req.range_end;
    struct list_page *p = kvs_malloc(sizeof *p + key.len + end.len);

    if (p == NULL) {
        return NULL;
    }
    *p = (struct list_page){.scan = {.run = page_run, .cb = page_scanned_cb},
                            .call = l,
                            .req = l->req,
                            .header = l->header,
                            .is_cut = l->req.limit > 0 && l->req.limit <= l->page,
                            .count = l->count};
    buf_init(&p->message);
    buf_init(&p->next);
    p->req.limit = p->is_cut ? l->req.limit : l->page;
    p->req.key.data = memcpy(p->keys, key.data, key.len);
    if (end.len > 0) {
        p->req.range_end.data = memcpy(p->keys + key.len, end.data, end.len);
    }
    return p;
}

/* One message a turn: others are served in between. */
static void list_turn(struct rpc_call *rpc)
{
    struct list_call *l = list_of(rpc);
    int err;

    if (l->ended || l->reads || l->reading != NULL || rpc_queue_is_full(rpc)) {
        return; /* on_writable goes on */
    }
    l->reading = page_new(l);
    if (l->reading == NULL) {
        list_fail(l, KVS_E_NOMEM);
    } else if ((err = node_scan(l->service->node, &l->reading->scan)) != KVS_E_AGAIN) {
        page_end(l->reading, err);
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
    if (l->reading != NULL) {
        l->reading->call = NULL;
        node_scan_abandon(&l->reading->scan);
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
