/* The reads of etcdserverpb.KV. A linearizable one waits for its read index.
 *
 * A Range answer of ordinary size is encoded at once. A larger one is sent piece by piece straight
 * from the store's cursor: one pass adds up the size, since gRPC wants it first, a second one over
 * the same view writes as much as the stream takes. Memory is the send window, not the result.
 * The second pass runs on the loop, so it jumps over the deleted keys that the first has seen. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/view.h"
#include "node/service_range.h"
#include "node/service_unary.h"
#include "rpc/etcd_pb.h"

/* Up to here an answer is made in one piece. */
#define KV_RANGE_WHOLE_BYTES (256 * 1024)
/* Walking more records than this between two keys costs more than a new search. */
#define KV_RANGE_GAP_RECORDS 32

/* --- Range: streamed ------------------------------------------------------------------------- */

struct range_stream {
    struct list link; /* in service->ranges, once it is sent in pieces */
    struct service *service;
    uint64_t progress_ms;
    struct rpc_call *rpc;
    struct node *node;
    struct service_call *call;
    struct node_scan scan; /* of pass one; pass two goes on with its read */
    struct buf parts; /* of the range, without the gaps: begin and end, each after its length */
    size_t parts_at;
    struct mvcc_iter *it;     /* in the part before that */
    struct buf scratch;       /* for `it` */
    struct kvs_range_req req; /* its bytes live in the call */
    struct kvs_header header;
    int64_t count; /* in the range */
    int64_t n_kvs; /* that are sent */
    int64_t n_sent;
    uint64_t bytes;
    bool head_sent;
    struct buf piece;
};

static void range_stream_free(struct range_stream *s)
{
    list_remove(&s->link);
    mvcc_iter_close(s->it);
    mvcc_read_end(&s->scan.read);
    buf_fini(&s->scratch);
    buf_fini(&s->parts);
    buf_fini(&s->piece);
    kvs_free(s);
}

static void range_stream_view(const struct range_stream *s, struct kvs_kv *kv)
{
    if (s->req.keys_only) {
        kv->value = (struct kvs_view){0};
    }
}

/* An end is the key followed by a zero byte. */
static void range_stream_add_bound(struct range_stream *s, struct kvs_view key, bool is_end)
{
    buf_append_le32(&s->parts, (uint32_t)key.len + is_end);
    buf_append_view(&s->parts, key);
    if (is_end) {
        buf_append_u8(&s->parts, 0);
    }
}

static struct kvs_view range_stream_take_bound(struct range_stream *s)
{
    const uint8_t *at = (const uint8_t *)s->parts.data + s->parts_at;

    kvs_assert(s->parts_at < s->parts.len);
    s->parts_at += 4 + (size_t)load_le32(at);
    return view_make(at + 4, load_le32(at));
}

/* Pass one: how many, how large, and where. */
static int range_stream_measure(struct node_scan *scan, struct mvcc_read *read)
{
    struct range_stream *s = container_of(scan, struct range_stream, scan);
    struct mvcc_iter *it;
    struct kvs_view last = {0};
    uint64_t spent = 0;
    struct kvs_kv kv;
    int err = mvcc_iter_open(read, s->req.key, s->req.range_end, s->req.revision, &it);

    if (err != 0) {
        return err;
    }
    s->count = s->n_kvs = 0;
    s->bytes = etcd_pb_range_head_size(&s->header);
    buf_clear(&s->parts);
    mvcc_iter_skip_values(it);
    while ((err = mvcc_iter_next(it, &kv)) == 0) {
        bool is_far = s->n_kvs > 0 && mvcc_iter_spent(it) - spent > KV_RANGE_GAP_RECORDS;

        if (is_far) {
            range_stream_add_bound(s, last, true);
        }
        if (is_far || s->n_kvs == 0) {
            range_stream_add_bound(s, kv.key, false);
        }
        last = kv.key;
        spent = mvcc_iter_spent(it);
        range_stream_view(s, &kv);
        s->bytes += etcd_pb_range_kv_size(&kv);
        s->count = ++s->n_kvs;
        if (s->n_kvs == s->req.limit) {
            err = mvcc_count_page(read, &s->req, it, kv.key, &s->count);
            break;
        }
    }
    range_stream_add_bound(s, last, true);
    mvcc_iter_close(it);
    s->bytes += etcd_pb_range_tail_size(s->n_kvs < s->count, s->count);
    if (err == 0 || err == KVS_E_NOT_FOUND) {
        return s->parts.failed ? KVS_E_NOMEM : 0;
    }
    return err;
}

static int range_stream_next(struct range_stream *s, struct kvs_kv *ret_kv)
{
    int err = s->it != NULL ? mvcc_iter_next(s->it, ret_kv) : KVS_E_NOT_FOUND;
    struct kvs_view begin;

    if (err != KVS_E_NOT_FOUND || s->parts_at == s->parts.len) {
        return err;
    }
    mvcc_iter_close(s->it);
    s->it = NULL;
    begin = range_stream_take_bound(s);
    err = mvcc_iter_open(&s->scan.read, begin, range_stream_take_bound(s), s->req.revision, &s->it);
    if (err != 0) {
        return err;
    }
    if (s->req.keys_only) {
        mvcc_iter_skip_values(s->it);
    }
    mvcc_iter_use_scratch(s->it, &s->scratch);
    return mvcc_iter_next(s->it, ret_kv);
}

static int range_stream_head(struct range_stream *s)
{
    size_t size = etcd_pb_range_head_size(&s->header);
    uint8_t *at = buf_reserve(&s->piece, size);

    if (at == NULL) {
        return KVS_E_NOMEM;
    }
    (void)etcd_pb_range_head_put(at, &s->header);
    s->piece.len += size;
    s->head_sent = true;
    return 0;
}

static int range_stream_tail(struct range_stream *s)
{
    bool more = s->n_kvs < s->count;
    size_t size = etcd_pb_range_tail_size(more, s->count);
    uint8_t *at = buf_reserve(&s->piece, size);

    if (at == NULL) {
        return KVS_E_NOMEM;
    }
    (void)etcd_pb_range_tail_put(at, more, s->count);
    s->piece.len += size;
    return 0;
}

static int range_stream_kv(struct range_stream *s)
{
    struct kvs_kv kv;
    size_t size;
    uint8_t *at;
    int err = range_stream_next(s, &kv);

    if (err != 0) {
        return err == KVS_E_NOT_FOUND ? KVS_E_INTERNAL : err; /* the view has not changed */
    }
    range_stream_view(s, &kv);
    size = etcd_pb_range_kv_size(&kv);
    at = buf_reserve(&s->piece, size);
    if (at == NULL) {
        return KVS_E_NOMEM;
    }
    (void)etcd_pb_range_kv_put(at, &kv);
    s->piece.len += size;
    s->n_sent++;
    return mvcc_confirm(node_mvcc(s->node), 0);
}

/* Pass two: fills one piece. */
static int range_stream_fill(struct range_stream *s)
{
    int err = s->head_sent ? 0 : range_stream_head(s);

    while (err == 0 && s->n_sent < s->n_kvs && s->piece.len < RPC_QUEUE_HIGH) {
        err = range_stream_kv(s);
    }
    if (err == 0 && s->n_sent == s->n_kvs) {
        err = range_stream_tail(s);
    }
    return err;
}

static void range_stream_on_writable(struct rpc_call *rpc)
{
    struct range_stream *s = rpc_call_user(rpc);
    int err = 0;

    s->progress_ms = loop_now_ms(s->service->loop);
    while (err == 0 && !rpc_queue_is_full(rpc)) {
        bool last;

        if (rpc_call_is_canceled(rpc)) {
            err = KVS_E_CANCELED;
            break;
        }
        buf_clear(&s->piece);
        err = range_stream_fill(s);
        last = err == 0 && s->n_sent == s->n_kvs;
        if (last) {
            struct buf piece = s->piece;

            /* Writing the last byte ends the call: what hangs on it goes first. */
            buf_init(&s->piece);
            range_stream_free(s);
            if (rpc_reply_write(rpc, buf_view(&piece)) != 0) {
                rpc_fail_err(rpc, KVS_E_NOMEM);
            }
            buf_fini(&piece);
            return;
        }
        if (err == 0) {
            err = rpc_reply_write(rpc, buf_view(&s->piece));
        }
    }
    if (err != 0) {
        range_stream_free(s);
        service_fail_rpc(rpc, err);
    }
}

void service_end_ranges(struct service *service, uint64_t before_ms)
{
    LIST_FOREACH_SAFE(it, after, &service->ranges)
    {
        struct range_stream *s = list_entry(it, struct range_stream, link);
        struct rpc_call *rpc = s->rpc;

        if (s->progress_ms < before_ms) {
            range_stream_free(s);
            rpc_fail_err(rpc, KVS_E_TIMEOUT); /* calls nothing of ours */
        }
    }
}

/* Sorting and filtering need the result as a whole. */
static bool range_can_stream(const struct kvs_range_req *req)
{
    return req->sort_order != KVS_SORT_DESCEND && req->sort_target == KVS_SORT_KEY &&
           req->min_mod_revision == 0 && req->max_mod_revision == 0 &&
           req->min_create_revision == 0 && req->max_create_revision == 0 && !req->count_only;
}

static int range_stream_whole(struct range_stream *s, struct buf *ret)
{
    int err = 0;

    if (buf_reserve(&s->piece, (size_t)s->bytes) == NULL) {
        return KVS_E_NOMEM;
    }
    err = range_stream_head(s);
    while (err == 0 && s->n_sent < s->n_kvs) {
        err = range_stream_kv(s);
    }
    if (err == 0) {
        err = range_stream_tail(s);
    }
    if (err == 0) {
        kvs_assert(s->piece.len == s->bytes);
        *ret = s->piece;
        buf_init(&s->piece);
    }
    return err;
}

static void range_count_time(struct service_call *c, int err)
{
    struct service *s = c->service;

    service_times_add(&s->times, err == 0 ? TIMED_RANGE : TIMED_FAILED_RANGE,
                      clock_ns(loop_clock(s->loop)) - c->begun_ns);
}

/* `err` is the outcome of pass one. */
static void range_stream_begin(struct range_stream *s, int err)
{
    struct service_call *c = s->call;
    struct buf whole;

    if (err == 0 && s->bytes > KV_RANGE_WHOLE_BYTES) {
        range_count_time(c, 0);
        s->progress_ms = loop_now_ms(s->service->loop);
        list_push_back(&s->service->ranges, &s->link);
        rpc_call_set_user(s->rpc, s);
        rpc_reply_begin(s->rpc, s->bytes, range_stream_on_writable);
        return;
    }
    err = err != 0 ? err : range_stream_whole(s, &whole);
    range_stream_free(s);
    range_count_time(c, err);
    if (err == 0) {
        service_reply_buf(c, &whole);
    } else {
        service_fail(c, err);
    }
}

static void range_stream_measured_cb(struct node_scan *scan)
{
    struct range_stream *s = container_of(scan, struct range_stream, scan);

    rpc_call_on_cancel(s->rpc, NULL);
    range_stream_begin(s, rpc_call_is_canceled(s->rpc) ? KVS_E_CANCELED : scan->status);
}

static void range_answer_stream(struct service_call *c, const struct kvs_range_req *req)
{
    struct range_stream *s = kvs_malloc(sizeof *s);
    int err;

    if (s == NULL) {
        service_fail(c, KVS_E_NOMEM);
        return;
    }
    *s =
        (struct range_stream){.service = c->service,
                              .rpc = c->rpc,
                              .node = c->service->node,
                              .call = c,
                              .scan = {.run = range_stream_measure, .cb = range_stream_measured_cb},
                              .req = *req,
                              .header = node_header(c->service->node)};
    list_init(&s->link);
    buf_init(&s->scratch);
    buf_init(&s->parts);
    buf_init(&s->piece);
    if (service_scan_is_over(c, &s->scan, &err)) {
        range_stream_begin(s, err);
    }
}

/* --- Range and read-only Txn: at once -------------------------------------------------------- */

/* In the call's arena. Exactly one of the requests is set. */
struct whole_read {
    struct node_scan scan;
    struct service_call *call;
    const struct kvs_range_req *range;
    const struct kvs_txn_req *txn;
    struct kvs_header header;
    size_t arena_bytes_max;
    struct buf answer;
};

static int whole_run(struct node_scan *scan, struct mvcc_read *read)
{
    struct whole_read *w = container_of(scan, struct whole_read, scan);
    struct kvs_range_resp range;
    struct kvs_txn_resp txn;
    ARENA(arena);
    int err;

    arena_init(&arena, w->arena_bytes_max);
    err = w->range != NULL ? mvcc_range(read, w->range, &arena, &range)
                           : mvcc_read_txn(read, w->txn, &arena, &txn);
    if (err == 0 && w->range != NULL) {
        range.header = w->header;
        etcd_pb_encode_range_resp(&w->answer, &range);
    } else if (err == 0) {
        txn.header = w->header;
        etcd_pb_encode_txn_resp(&w->answer, &txn);
    }
    return err;
}

static void whole_reply(struct whole_read *w, int err)
{
    mvcc_read_end(&w->scan.read);
    if (w->range != NULL) {
        range_count_time(w->call, err);
    }
    if (err == 0) {
        service_reply_buf(w->call, &w->answer);
    } else {
        buf_fini(&w->answer);
        service_fail(w->call, err);
    }
}

static void whole_scanned_cb(struct node_scan *scan)
{
    whole_reply(container_of(scan, struct whole_read, scan), scan->status);
}

static void whole_answer(struct service_call *c,
                         const struct kvs_range_req *range,
                         const struct kvs_txn_req *txn)
{
    struct arena *arena = rpc_call_arena(c->rpc);
    struct whole_read *w = arena_alloc(arena, sizeof *w);
    int err;

    if (w == NULL) {
        service_fail(c, KVS_E_NOMEM);
        return;
    }
    *w = (struct whole_read){.scan = {.run = whole_run, .cb = whole_scanned_cb},
                             .call = c,
                             .range = range,
                             .txn = txn,
                             .header = node_header(c->service->node),
                             .arena_bytes_max = arena->max_bytes};
    buf_init(&w->answer);
    if (service_scan_is_over(c, &w->scan, &err)) {
        whole_reply(w, err);
    }
}

/* One key by name: the hot path. */
static void range_answer_key(struct service_call *c, const struct kvs_range_req *req)
{
    struct kvs_header header = node_header(c->service->node);
    struct mvcc_read read;
    struct kvs_kv kv;
    struct buf b;
    int64_t n;
    int err;

    mvcc_read_begin(node_mvcc(c->service->node), &read);
    err = mvcc_get(&read, req->key, req->revision, &kv);
    buf_init(&b);
    if (err == 0 || err == KVS_E_NOT_FOUND) {
        size_t head = etcd_pb_range_head_size(&header);
        size_t body;
        uint8_t *at;

        n = err == 0 ? 1 : 0;
        if (req->keys_only) {
            kv.value = (struct kvs_view){0};
        }
        body = n > 0 ? etcd_pb_range_kv_size(&kv) : 0;
        at = buf_reserve(&b, head + body + etcd_pb_range_tail_size(false, n));
        if (at != NULL) {
            uint8_t *begin = at;

            at = etcd_pb_range_head_put(at, &header);
            at = n > 0 ? etcd_pb_range_kv_put(at, &kv) : at;
            at = etcd_pb_range_tail_put(at, false, n);
            b.len = (size_t)(at - begin);
        }
        err = 0;
    }
    mvcc_read_end(&read);
    err = mvcc_confirm(node_mvcc(c->service->node), err);
    range_count_time(c, err);
    if (err == 0) {
        service_reply_buf(c, &b);
    } else {
        buf_fini(&b);
        service_fail(c, err);
    }
}

static void range_answer(struct service_call *c, const struct kvs_range_req *req)
{
    if (!service_permit_read(c, req->key, req->range_end)) {
        return;
    }
    c->begun_ns = clock_ns(loop_clock(c->service->loop));
    node_stats(c->service->node)->ranges++;
    if (!range_can_stream(req)) {
        whole_answer(c, req, NULL);
    } else if (req->range_end.len == 0) {
        range_answer_key(c, req);
    } else {
        range_answer_stream(c, req);
    }
}

static void range_read_cb(struct node_read *r)
{
    struct service_call *c = container_of(r, struct service_call, u.read);

    if (r->status != 0) {
        service_fail(c, r->status);
    } else if (rpc_call_is_canceled(c->rpc)) {
        service_fail(c, KVS_E_CANCELED); /* nobody is there to read it */
    } else {
        range_answer(c, c->request);
    }
}

void service_range(void *ctx, struct rpc_call *rpc)
{
    struct service_call *c = service_call_new(ctx, rpc);
    struct kvs_range_req *req;
    int err;

    if (c == NULL) {
        return;
    }
    req = arena_alloc(rpc_call_arena(rpc), sizeof *req);
    if (req == NULL) {
        service_fail(c, KVS_E_NOMEM);
        return;
    }
    if (!SERVICE_DECODE(c, range_req, req)) {
        return;
    }
    err = mvcc_range_check(req);
    if (err == 0) {
        err = node_read_check(c->service->node, req->serializable);
    }
    if (err == 0 && req->serializable) {
        range_answer(c, req);
        return;
    }
    if (err == 0) {
        c->request = req;
        c->u.read.cb = range_read_cb;
        err = node_read(c->service->node, &c->u.read);
    }
    if (err != 0) {
        service_fail(c, err);
    }
}

/* --- Txn ------------------------------------------------------------------------------------- */

static void txn_answer_read(struct service_call *c, const struct kvs_txn_req *req)
{
    struct auth_caller caller;
    int err;

    if (!service_caller(c, &caller)) {
        return;
    }
    err = apply_permit_txn(node_apply(c->service->node), &caller, req);
    if (err != 0) {
        service_fail(c, err);
        return;
    }
    whole_answer(c, NULL, req);
}

static void txn_read_cb(struct node_read *r)
{
    struct service_call *c = container_of(r, struct service_call, u.read);

    if (r->status != 0) {
        service_fail(c, r->status);
    } else if (rpc_call_is_canceled(c->rpc)) {
        service_fail(c, KVS_E_CANCELED);
    } else {
        txn_answer_read(c, c->request);
    }
}

/* A transaction that cannot write is no proposal: it is answered like a range. */
void service_read_txn(struct service_call *c, struct kvs_txn_req *req)
{
    struct node *node = c->service->node;
    bool serializable = mvcc_txn_is_serializable(req);
    int err = mvcc_txn_check(req, node_config(node)->max_txn_ops);

    if (err == 0) {
        err = node_read_check(node, serializable);
    }
    if (err == 0 && serializable) {
        txn_answer_read(c, req);
        return;
    }
    if (err == 0) {
        c->request = req;
        c->u.read.cb = txn_read_cb;
        err = node_read(node, &c->u.read);
    }
    if (err != 0) {
        service_fail(c, err);
    }
}
