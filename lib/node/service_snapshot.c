/* Maintenance.Snapshot: a backup in blobs, then its SHA-256. Each piece is read on a worker, while
 * nothing is left to send, so that neither a disk nor a slow client holds up anybody.
 *
 * The format depends on who asks: etcd's tools read etcd's. Clients of ours expect our own, all
 * releases of them, and have to ask for the other. */
#include "base/alloc.h"
#include "base/view.h"
#include "kvstore/node.h"
#include "node/backup.h"
#include "node/service.h"
#include "node/service_unary.h"
#include "rpc/etcd_pb.h"

#define SNAPSHOT_BLOB_BYTES ((size_t)32 * 1024)

struct snapshot_stream {
    struct service_stream stream;
    struct service *service;
    struct list link;     /* in service->backups, in etcd's format */
    uint64_t progress_ms; /* when something was sent last */
    struct node_copy copy;
    struct backup backup;
    struct backup_read piece; /* what is left of it to send */
    struct buf message;
    bool working; /* the node has `copy` or `piece` */
    bool closed;  /* the stream is gone */
    bool ended;   /* nothing more is sent */
};

static struct snapshot_stream *snapshot_stream_of(struct rpc_call *rpc)
{
    return container_of(rpc_call_user(rpc), struct snapshot_stream, stream);
}

static void snapshot_stream_free(struct snapshot_stream *s)
{
    list_remove(&s->link);
    backup_fini(&s->backup);
    buf_fini(&s->message);
    kvs_free(s);
}

static void snapshot_fail(struct snapshot_stream *s, int err)
{
    s->ended = true;
    if (err != KVS_E_CLOSED) {
        rpc_fail_err(s->stream.call, err);
    }
}

static int snapshot_send_blob(struct snapshot_stream *s)
{
    struct kvs_view *left = &s->piece.bytes;
    size_t len = left->len < SNAPSHOT_BLOB_BYTES ? left->len : SNAPSHOT_BLOB_BYTES;
    struct kvs_snapshot_resp resp = {
        .header = node_header(s->service->node),
        .remaining_bytes = backup_left(&s->backup, left->len - len),
        .blob = view_make(left->data, len),
        .version = view_str(kvs_version()),
    };

    *left = view_make((const char *)left->data + len, left->len - len);
    s->progress_ms = loop_now_ms(s->service->loop);
    buf_clear(&s->message);
    etcd_pb_encode_snapshot_resp(&s->message, &resp);
    return s->message.failed ? KVS_E_NOMEM
                             : rpc_stream_send_copy(s->stream.call, buf_view(&s->message));
}

void service_end_backups(struct service *service, uint64_t before_ms)
{
    LIST_FOREACH_SAFE(it, after, &service->backups)
    {
        struct snapshot_stream *s = list_entry(it, struct snapshot_stream, link);

        if (!s->working && !s->ended && s->progress_ms < before_ms) {
            backup_fini(&s->backup); /* now, not when the client has read that it is over */
            snapshot_fail(s, KVS_E_TIMEOUT);
        }
    }
}

/* Sends what has been read, as far as the client takes it, then has more read. */
static void snapshot_pump(struct snapshot_stream *s)
{
    int err = 0;

    while (err == 0 && s->piece.bytes.len > 0 && !rpc_queue_is_full(s->stream.call)) {
        err = snapshot_send_blob(s);
    }
    if (err == 0 && s->piece.bytes.len == 0) {
        err = backup_read_next(s->service->node, &s->piece);
        s->working = err == 0;
    }
    if (err != 0) {
        snapshot_fail(s, err);
    }
}

static void snapshot_go_on(struct snapshot_stream *s, int err)
{
    s->working = false;
    s->progress_ms = loop_now_ms(s->service->loop); /* the client's time begins */
    if (s->closed) {
        snapshot_stream_free(s);
    } else if (err != 0) {
        snapshot_fail(s, err);
    } else {
        snapshot_pump(s);
    }
}

static void snapshot_read_cb(struct backup_read *piece)
{
    struct snapshot_stream *s = container_of(piece, struct snapshot_stream, piece);

    if (!s->closed && piece->status == 0 && piece->bytes.len == 0) {
        s->working = false;
        s->ended = true;
        rpc_stream_finish(s->stream.call, RPC_OK, NULL);
        return;
    }
    snapshot_go_on(s, piece->status);
}

static void snapshot_copied_cb(struct node_copy *copy)
{
    struct snapshot_stream *s = container_of(copy, struct snapshot_stream, copy);

    snapshot_go_on(s, copy->status != 0 ? copy->status : backup_begin(&s->backup, copy));
}

static void snapshot_on_writable(struct rpc_call *rpc)
{
    struct snapshot_stream *s = snapshot_stream_of(rpc);

    if (!s->working && !s->ended) {
        snapshot_pump(s);
    }
}

static void snapshot_on_closed(struct rpc_call *rpc, bool canceled)
{
    struct snapshot_stream *s = snapshot_stream_of(rpc);

    (void)canceled; /* the same is to be done either way */
    service_stream_end(&s->stream);
    s->closed = true;
    if (!s->working) {
        snapshot_stream_free(s);
    }
}

static const struct rpc_stream_ops snapshot_ops = {
    .on_writable = snapshot_on_writable,
    .on_closed = snapshot_on_closed,
};

/* All releases of our clients say so. */
static bool is_own_client(struct rpc_call *rpc)
{
    struct kvs_view agent;

    return rpc_call_header(rpc, "user-agent", &agent) && view_equal_str(agent, "grpc-c-keelson");
}

static int snapshot_begin(struct service *service, struct rpc_call *rpc, struct snapshot_stream *s)
{
    struct kvs_snapshot_req req;
    int err = etcd_pb_decode_snapshot_req(rpc_call_arena(rpc), rpc_call_request(rpc), &req);

    s->service = service;
    s->copy.cb = snapshot_copied_cb;
    if (req.etcd_format || !is_own_client(rpc)) {
        s->copy.make = backup_make_etcd;
    }
    s->piece = (struct backup_read){.cb = snapshot_read_cb, .backup = &s->backup};
    list_init(&s->link);
    if (s->copy.make != NULL) {
        list_push_back(&service->backups, &s->link);
    }
    backup_init(&s->backup);
    buf_init(&s->message);
    return err != 0 ? err : node_copy_store(service->node, 0, &s->copy);
}

void service_snapshot(void *ctx, struct rpc_call *rpc)
{
    struct snapshot_stream *s = NULL;
    int err = service_check_root(ctx, rpc);

    if (err == 0) {
        s = kvs_calloc(1, sizeof *s);
        err = s != NULL ? snapshot_begin(ctx, rpc, s) : KVS_E_NOMEM;
    }
    if (err != 0) {
        if (s != NULL) {
            snapshot_stream_free(s);
        }
        rpc_fail_err(rpc, err);
        return;
    }
    s->working = true;
    if (!service_stream_start(s->service, &s->stream, rpc, &snapshot_ops)) {
        s->closed = true; /* freed by the copy's callback */
    }
}
