/* Questions on connections of their own: a HELLO of their kind, and one INFO frame back.
 *
 * INFO comes from a process that wants to join. It knows no ids yet, so none are checked; TLS says
 * whether the other side is to be believed. The member that is asked may have to ask others first.
 * HASH and COPY come from a member, and are checked as any of its connections. The answer to COPY
 * may be preceded by pings and followed by a file. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/checksum.h"
#include "replica/peer_msg.h"
#include "base/view.h"
#include "replica/peer_transport_int.h"

enum { INFO_BYTES_MAX = 4 << 20 };

/* ---- the member that is asked ---- */

int peer_question_ask(struct peer_conn *c, const struct peer_hello *h)
{
    struct peer_transport *t = c->t;
    struct peer_question *q = kvs_calloc(1, sizeof *q);

    if (q == NULL) {
        return KVS_E_NOMEM;
    }
    q->conn = c;
    q->kind = h->kind;
    c->question = q;
    if (h->kind == PEER_STREAM_HASH && t->hash != NULL) {
        t->hash(t->owner_ctx, q, h->from, h->revision);
    } else if (h->kind == PEER_STREAM_COPY && t->copy != NULL) {
        t->copy(t->owner_ctx, q, h->from, h->index_min);
    } else if (h->kind == PEER_STREAM_JOIN) {
        t->join(t->owner_ctx, q, h->from, h->urls[0]);
    } else if (h->kind == PEER_STREAM_LOCATE && t->locate != NULL) {
        t->locate(t->owner_ctx, q, h->from, h->n_urls > 0 ? h->urls[0] : (struct kvs_view){0});
    } else if (h->kind == PEER_STREAM_INFO && t->describe != NULL) {
        t->describe(t->owner_ctx, q);
    } else {
        peer_question_answer(q, (struct kvs_view){"", 0});
    }
    return 0;
}

static struct rcbuf *
question_frame(const struct peer_question *question, struct kvs_view data, uint64_t file_bytes)
{
    const struct peer_transport *t = question->conn->t;
    const struct peer_info info = {t->cluster_id, t->member_id, file_bytes, data};

    return data.data != NULL ? peer_info_encode(question->kind, &info) : NULL;
}

void peer_question_answer(struct peer_question *question, struct kvs_view info)
{
    struct peer_conn *c = question->conn;

    if (c != NULL) {
        c->question = NULL;
        if (!c->closing) {
            peer_conn_close_with(c, question_frame(question, info, 0));
        }
    }
    kvs_free(question);
}

bool peer_question_is_awaited(const struct peer_question *question)
{
    return question->conn != NULL && !question->conn->closing;
}

void peer_question_send(struct peer_question *question,
                        struct kvs_view info,
                        const struct peer_file *file)
{
    struct peer_conn *c = question->conn;
    struct rcbuf *frame =
        c != NULL && !c->closing ? question_frame(question, info, file->size_bytes) : NULL;

    if (frame != NULL && peer_conn_write(c, frame) == 0 && peer_copy_start(c, file) == 0) {
        c->question = NULL;
        kvs_free(question);
    } else {
        peer_question_answer(question, (struct kvs_view){0});
        file->release(file->ctx, file->fd);
    }
    rcbuf_unref(frame);
}

/* ---- the process that asks ---- */

struct info_state {
    struct peer_info_request *request;
    struct stream *stream;
    struct peer_parser parser;
    struct loop_timer timer;
    struct rcbuf *answer;
    struct peer_info info;   /* in `answer` */
    struct peer_hello hello; /* the question */
    struct peer_copy_question copy;
    uint64_t received_bytes; /* of the file */
    uint64_t chain;
    unsigned timeout_ms;
    const char *refusal;
    bool asked;
    bool ended;
    int status;
};

static void info_end(struct info_state *s, int status)
{
    if (!s->ended) {
        s->ended = true;
        s->status = status;
        stream_close(s->stream);
    }
}

static void info_timer_cb(struct loop_timer *timer)
{
    info_end(container_of(timer, struct info_state, timer), KVS_E_TIMEOUT);
}

static void info_on_open(void *ctx)
{
    struct info_state *s = ctx;
    struct rcbuf *frame = peer_hello_encode(PEER_FRAME_HELLO, &s->hello);

    s->asked = true;
    if (s->hello.kind == PEER_STREAM_HASH) {
        loop_timer_start(&s->timer, PEER_HASH_MS);
    }
    if (frame == NULL || stream_write_ref(s->stream, frame, frame->data, frame->len) != 0) {
        info_end(s, KVS_E_NOMEM);
    }
    rcbuf_unref(frame);
}

static int info_on_answer(struct info_state *s, struct rcbuf *frame)
{
    enum peer_frame_type type;
    struct kvs_view payload;
    enum peer_refusal why;

    peer_frame_split(frame, &type, &payload);
    if (type == PEER_FRAME_PING && s->hello.kind == PEER_STREAM_COPY) {
        return 0;
    }
    if (type == PEER_FRAME_REFUSED) {
        if (peer_refused_decode(payload, &why) == 0) {
            s->refusal = peer_refusal_text(why);
            s->request->removed = why == PEER_REFUSED_REMOVED;
        }
        return KVS_E_CONNECT;
    }
    if (type != PEER_FRAME_INFO || peer_info_decode(s->hello.kind, payload, &s->info) != 0) {
        return KVS_E_MALFORMED;
    }
    s->answer = rcbuf_ref(frame);
    return 0;
}

static int info_on_chunk(struct info_state *s, struct rcbuf *frame)
{
    enum peer_frame_type type;
    struct kvs_view payload;
    struct peer_snap_chunk chunk;

    peer_frame_split(frame, &type, &payload);
    if (type != PEER_FRAME_SNAP_CHUNK || peer_snap_chunk_decode(payload, &chunk) != 0 ||
        chunk.offset != s->received_bytes || chunk.data.len == 0 ||
        chunk.data.len > s->info.file_bytes - s->received_bytes ||
        chunk.chain != checksum64(chunk.data.data, chunk.data.len, s->chain)) {
        return KVS_E_MALFORMED;
    }
    s->chain = chunk.chain;
    s->received_bytes += chunk.data.len;
    return s->copy.write(s->copy.ctx, s->info.file_bytes, chunk.data);
}

static void info_on_data(void *ctx, struct kvs_view data)
{
    struct info_state *s = ctx;

    while (!s->ended && data.len > 0) {
        struct rcbuf *frame;
        int rc = peer_parser_next(&s->parser, &data, INFO_BYTES_MAX, &frame);

        if (rc == 0 && frame != NULL) {
            rc = s->answer == NULL ? info_on_answer(s, frame) : info_on_chunk(s, frame);
            rcbuf_unref(frame);
        }
        if (rc != 0 || (s->answer != NULL && s->received_bytes == s->info.file_bytes)) {
            info_end(s, rc);
        }
    }
    if (s->hello.kind == PEER_STREAM_COPY) {
        loop_timer_start(&s->timer, s->answer != NULL ? PEER_COPY_STALL_MS : s->timeout_ms);
    }
}

static void info_on_close(void *ctx, int err, const char *text)
{
    struct info_state *s = ctx;
    struct peer_info_request *q = s->request;
    struct rcbuf *answer = s->answer;

    loop_timer_stop(&s->timer);
    q->hung_up = s->asked && s->status == 0 && answer == NULL;
    q->status = s->ended ? s->status : err;
    if (q->status == 0 && !s->ended) {
        q->status = KVS_E_CONNECT;
    }
    if (q->status == 0) {
        q->cluster_id = s->info.cluster_id;
        q->member_id = s->info.member_id;
        q->info = s->info.data;
    } else if (s->refusal != NULL) {
        (void)snprintf(q->text, sizeof q->text, "refused: %s", s->refusal);
    } else {
        (void)snprintf(q->text, sizeof q->text, "%s",
                       s->status == 0 && text != NULL ? text : kvs_strerror(q->status));
    }
    q->state = NULL;
    peer_parser_fini(&s->parser);
    kvs_free(s);
    q->cb(q);
    rcbuf_unref(answer);
}

static const struct stream_ops info_ops = {
    .on_open = info_on_open,
    .on_data = info_on_data,
    .on_close = info_on_close,
};

static int info_ask(struct loop *loop,
                    const struct net_addr *addr,
                    struct tls_context *tls,
                    unsigned timeout_ms,
                    const struct peer_hello *hello,
                    struct peer_info_request *request)
{
    struct info_state *s = kvs_calloc(1, sizeof *s);
    int rc;

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->request = request;
    s->hello = *hello;
    s->timeout_ms = timeout_ms;
    request->removed = false;
    request->status = 0;
    request->info = (struct kvs_view){0};
    request->text[0] = '\0';
    request->state = s;
    loop_timer_init(loop, &s->timer, info_timer_cb);
    rc = stream_connect(loop, addr, addr->tls ? tls : NULL, NULL, &info_ops, s, &s->stream);
    if (rc != 0) {
        kvs_free(s);
        return rc;
    }
    loop_timer_start(&s->timer, timeout_ms);
    return 0;
}

int peer_info_fetch(struct loop *loop,
                    const struct net_addr *addr,
                    struct tls_context *tls,
                    unsigned timeout_ms,
                    struct peer_info_request *request)
{
    const struct peer_hello hello = {.protocol = PEER_PROTOCOL, .kind = PEER_STREAM_INFO};

    return info_ask(loop, addr, tls, timeout_ms, &hello, request);
}

int peer_join_fetch(struct loop *loop,
                    const struct net_addr *addr,
                    struct tls_context *tls,
                    unsigned timeout_ms,
                    const struct peer_join_question *question,
                    struct peer_info_request *request)
{
    const struct peer_hello hello = {
        .protocol = PEER_PROTOCOL_INTRODUCTION,
        .kind = PEER_STREAM_JOIN,
        .from = question->id,
        .urls = {view_str(question->url)},
        .n_urls = 1,
    };

    return info_ask(loop, addr, tls, timeout_ms, &hello, request);
}

int peer_locate_fetch(struct loop *loop,
                      const struct net_addr *addr,
                      struct tls_context *tls,
                      unsigned timeout_ms,
                      const struct peer_locate_question *question,
                      struct peer_info_request *request)
{
    bool has_url = question->url.len > 0 && question->url.len <= PEER_HELLO_URL_BYTES_MAX;
    const struct peer_hello hello = {
        .protocol = has_url ? PEER_PROTOCOL_INTRODUCTION : PEER_PROTOCOL,
        .kind = PEER_STREAM_LOCATE,
        .cluster_id = question->cluster_id,
        .from = question->from,
        .urls = {question->url},
        .n_urls = has_url ? 1 : 0,
    };

    return info_ask(loop, addr, tls, timeout_ms, &hello, request);
}

int peer_hash_fetch(struct loop *loop,
                    const struct net_addr *addr,
                    struct tls_context *tls,
                    unsigned timeout_ms,
                    const struct peer_hash_question *question,
                    struct peer_info_request *request)
{
    const struct peer_hello hello = {
        .protocol = PEER_PROTOCOL,
        .kind = PEER_STREAM_HASH,
        .cluster_id = question->cluster_id,
        .from = question->from,
        .to = question->to,
        .revision = question->revision,
    };

    return info_ask(loop, addr, tls, timeout_ms, &hello, request);
}

int peer_copy_fetch(struct loop *loop,
                    const struct net_addr *addr,
                    struct tls_context *tls,
                    unsigned timeout_ms,
                    const struct peer_copy_question *question,
                    struct peer_info_request *request)
{
    const struct peer_hello hello = {
        .protocol = PEER_PROTOCOL,
        .kind = PEER_STREAM_COPY,
        .cluster_id = question->cluster_id,
        .from = question->from,
        .index_min = question->index_min,
    };
    int rc = info_ask(loop, addr, tls, timeout_ms, &hello, request);

    if (rc == 0) {
        ((struct info_state *)request->state)->copy = *question;
    }
    return rc;
}

void peer_info_cancel(struct peer_info_request *request)
{
    struct info_state *s = request->state;

    if (s != NULL) {
        info_end(s, KVS_E_CANCELED);
    }
}
