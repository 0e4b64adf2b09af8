/* A snapshot of the node of this process: the node makes a copy of its store, the client's thread
 * reads it, one blob a turn, so that other callbacks get their turn and a slow receiver holds back
 * nobody but itself. The last blob is the SHA-256 of the rest. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "client/embedded_int.h"
#include "kvstore/node.h"
#include "node/backup.h"

#define SNAPSHOT_BLOB_BYTES (64 * 1024)

struct node_snapshot {
    struct client_stream *stream;
    struct embedded_msg msg;
    struct loop_task pump;
    struct node_copy copy; /* the node's while `msg` is away */
    bool etcd_format;
    struct kvs_header header;
    struct backup backup;
    struct kvs_view piece; /* what is left of it to deliver */
    int end_code;          /* not 0: ended as soon as possible */
    bool done;             /* the sum has been delivered */
};

/* ---- the node's thread ---- */

static void snapshot_copied_cb(struct node_copy *copy)
{
    struct node_snapshot *ns = container_of(copy, struct node_snapshot, copy);

    embedded_return(&ns->msg, copy->status);
}

static void snapshot_there(struct embedded_msg *m, struct node *n)
{
    struct node_snapshot *ns = container_of(m, struct node_snapshot, msg);
    int err;

    ns->header = node_header(n);
    ns->copy = (struct node_copy){.cb = snapshot_copied_cb,
                                  .make = ns->etcd_format ? backup_make_etcd : NULL};
    err = node_copy_store(n, 0, &ns->copy);
    if (err != 0) {
        embedded_return(m, err);
    }
}

/* ---- the client's thread ---- */

static void snapshot_end(struct node_snapshot *ns, int code)
{
    struct client_stream *s = ns->stream;

    loop_task_cancel(&ns->pump);
    backup_fini(&ns->backup);
    kvs_free(ns);
    s->backend = NULL;
    client_stream_ended(s, code, NULL);
}

static void snapshot_pump_later(struct node_snapshot *ns)
{
    loop_task_post(ns->stream->client->loop, &ns->pump);
}

static int snapshot_deliver(struct node_snapshot *ns)
{
    size_t len = ns->piece.len < SNAPSHOT_BLOB_BYTES ? ns->piece.len : SNAPSHOT_BLOB_BYTES;
    struct kvs_snapshot_resp *resp = client_resp_new(sizeof *resp);

    if (resp == NULL) {
        return KVS_E_NOMEM;
    }
    if (arena_copy(client_resp_arena(resp), view_make(ns->piece.data, len), &resp->blob) != 0) {
        kvs_resp_free(resp);
        return KVS_E_NOMEM;
    }
    ns->piece = view_make((const char *)ns->piece.data + len, ns->piece.len - len);
    resp->header = ns->header;
    resp->remaining_bytes = backup_left(&ns->backup, ns->piece.len);
    resp->version = view_str(kvs_version());
    ns->stream->on_message(ns->stream, resp);
    return 0;
}

/* The next blob, or the end. */
static int snapshot_step(struct node_snapshot *ns)
{
    int err = ns->piece.len == 0 ? backup_next(&ns->backup, &ns->piece) : 0;

    if (err == 0) {
        ns->done = ns->piece.len == 0;
    }
    return err != 0 || ns->done ? err : snapshot_deliver(ns);
}

static void snapshot_pump_task(struct loop_task *t)
{
    struct node_snapshot *ns = container_of(t, struct node_snapshot, pump);
    int err = ns->end_code;

    if (err == 0 && !ns->done) {
        err = snapshot_step(ns);
        err = err != 0 ? err : ns->end_code; /* cancelled from within */
    }
    if (err != 0 || ns->done) {
        snapshot_end(ns, err);
    } else {
        snapshot_pump_later(ns);
    }
}

static void snapshot_back(struct embedded_msg *m)
{
    struct node_snapshot *ns = container_of(m, struct node_snapshot, msg);
    int err = m->status == 0 ? backup_begin(&ns->backup, &ns->copy) : m->status;

    if (ns->end_code == 0) {
        ns->end_code = err;
    }
    snapshot_pump_later(ns);
}

int embedded_snapshot_open(struct embedded *e, struct client_stream *s, const void *first)
{
    const struct kvs_snapshot_req *req = first;
    struct node_snapshot *ns = kvs_calloc(1, sizeof *ns);

    if (ns == NULL) {
        return KVS_E_NOMEM;
    }
    ns->stream = s;
    ns->etcd_format = req->etcd_format;
    backup_init(&ns->backup);
    ns->msg = (struct embedded_msg){.there = snapshot_there, .back = snapshot_back};
    loop_task_init(&ns->pump, snapshot_pump_task);
    s->backend = ns;
    embedded_send(e, &ns->msg);
    return 0;
}

/* A copy that is being made is awaited. */
void embedded_snapshot_cancel(struct client_stream *s)
{
    struct node_snapshot *ns = s->backend;

    if (ns != NULL && ns->end_code == 0) {
        ns->end_code = KVS_E_CANCELED;
        if (!ns->msg.away) {
            snapshot_pump_later(ns);
        }
    }
}
