/* Sends the file that answers a question of kind COPY: one chunk at a time is read on a worker,
 * while the connection's queue has room. The receiver closes the connection when it has all. */
#include <errno.h>
#include <unistd.h>

#include "base/alloc.h"
#include "replica/peer_msg.h"
#include "replica/peer_transport_int.h"

/* Outlives its connection while a chunk is being read. */
struct peer_copy {
    struct peer_conn *conn; /* NULL: closed */
    struct peer_file file;
    uint64_t offset;
    uint64_t chain;
    uint64_t progress_ms;
    struct loop_work work;
    struct rcbuf *frame; /* the worker's; NULL: none is being read */
    uint8_t *data;
    size_t len;
    bool failed;
};

static void copy_free(struct peer_copy *copy)
{
    copy->file.release(copy->file.ctx, copy->file.fd);
    kvs_free(copy);
}

static void copy_read_run(struct loop_work *w)
{
    struct peer_copy *copy = container_of(w, struct peer_copy, work);
    size_t done = 0;

    while (done < copy->len && !copy->failed) {
        ssize_t n =
            pread(copy->file.fd, copy->data + done, copy->len - done, (off_t)(copy->offset + done));

        done += n > 0 ? (size_t)n : 0;
        copy->failed = n == 0 || (n < 0 && errno != EINTR);
    }
    if (!copy->failed) {
        copy->chain = peer_snap_chunk_seal(copy->frame, copy->chain);
    }
}

static void copy_read_done(struct loop_work *w)
{
    struct peer_copy *copy = container_of(w, struct peer_copy, work);
    struct peer_conn *c = copy->conn;
    struct rcbuf *frame = copy->frame;

    copy->frame = NULL;
    if (c == NULL) {
        copy_free(copy);
    } else if (copy->failed || peer_conn_write(c, frame) != 0) {
        peer_conn_close(c);
    } else {
        copy->offset += copy->len;
        copy->progress_ms = loop_now_ms(c->t->loop);
        peer_copy_continue(c);
    }
    rcbuf_unref(frame);
}

void peer_copy_continue(struct peer_conn *c)
{
    struct peer_copy *copy = c->copy;
    uint64_t left;

    if (copy == NULL || c->closing || copy->frame != NULL ||
        copy->offset == copy->file.size_bytes || stream_queued(c->stream) > STREAM_QUEUE_HIGH) {
        return;
    }
    left = copy->file.size_bytes - copy->offset;
    copy->len = left < PEER_COPY_CHUNK_BYTES ? (size_t)left : PEER_COPY_CHUNK_BYTES;
    copy->frame = peer_snap_chunk_new(0, copy->offset, copy->len, &copy->data);
    if (copy->frame == NULL || loop_work_submit(c->t->loop, &copy->work) != 0) {
        rcbuf_unref(copy->frame);
        copy->frame = NULL;
        peer_conn_close(c);
    }
}

int peer_copy_start(struct peer_conn *c, const struct peer_file *file)
{
    struct peer_copy *copy = kvs_calloc(1, sizeof *copy);

    if (copy == NULL) {
        return KVS_E_NOMEM;
    }
    copy->conn = c;
    copy->file = *file;
    copy->progress_ms = loop_now_ms(c->t->loop);
    copy->work = (struct loop_work){copy_read_run, copy_read_done};
    c->copy = copy;
    peer_copy_continue(c);
    return 0;
}

void peer_copy_tick(struct peer_conn *c, uint64_t now_ms)
{
    if (now_ms - c->copy->progress_ms >= PEER_COPY_STALL_MS) {
        log_warn(c->t->log, "a copy of the store makes no progress; closing the connection",
                 LOG_STR("address", stream_peer(c->stream)->address));
        peer_conn_close(c);
    }
}

void peer_copy_abandon(struct peer_conn *c)
{
    if (c->copy != NULL && c->copy->frame != NULL) {
        c->copy->conn = NULL;
    } else if (c->copy != NULL) {
        copy_free(c->copy);
    }
    c->copy = NULL;
}
