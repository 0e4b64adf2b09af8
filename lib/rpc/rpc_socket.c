/* Streams for JSON clients that want to say more than one thing: a WebSocket, as etcd's gateway has
 * it. Each message of the client is one request, each of ours what would else be a line. A handler
 * of HTTP requests may use one, too, but only to send.
 *
 *   101 -> first message: the method's handler runs -> more, both ways -> close frame, the end */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "rpc/rpc_call_int.h"
#include "rpc/websocket.h"

enum { CLOSE_NORMAL = 1000, CLOSE_PROTOCOL = 1002, CLOSE_TOO_BIG = 1009, PART_MAX = 4096 };

struct rpc_socket {
    struct websocket frames;
    struct buf message; /* the client's, as far as it has come */
    uint16_t close_code;
    const struct rpc_stream_ops *ops; /* the handler's; NULL: it has no stream */
};

struct rpc_socket *socket_new(void)
{
    struct rpc_socket *s = kvs_calloc(1, sizeof *s);

    if (s != NULL) {
        buf_init(&s->message);
        s->close_code = CLOSE_NORMAL;
    }
    return s;
}

void socket_free(struct rpc_socket *s)
{
    if (s != NULL) {
        buf_fini(&s->message);
        kvs_free(s);
    }
}

/* ---- to the client ---- */

static int socket_write(struct rpc_call *c, enum websocket_opcode opcode, struct kvs_view data)
{
    BUF(frame);

    websocket_put_head(&frame, opcode, data.len);
    buf_append_view(&frame, data);
    return frame.failed ? KVS_E_NOMEM : rpc_http_write(c, buf_view(&frame));
}

int socket_send(struct rpc_call *c, struct kvs_view line)
{
    kvs_assert(line.len > 0);
    return socket_write(c, WEBSOCKET_TEXT, view_make(line.data, line.len - 1));
}

int rpc_http_begin_message(struct rpc_call *c, bool is_text, size_t len)
{
    BUF(head);

    if (c->socket == NULL) {
        c->flow.out.next_chunk_len = len;
        return 0;
    }
    websocket_put_head(&head, is_text ? WEBSOCKET_TEXT : WEBSOCKET_BINARY, len);
    return head.failed ? KVS_E_NOMEM : rpc_http_write(c, buf_view(&head));
}

void socket_write_close(struct rpc_call *c)
{
    uint16_t code = c->socket->close_code;
    const uint8_t reason[] = {(uint8_t)(code >> 8), (uint8_t)code};

    /* A farewell that finds no memory is left out: the connection ends all the same. */
    (void)socket_write(c, WEBSOCKET_CLOSE, view_make(reason, sizeof reason));
}

static void socket_end(struct rpc_call *c, uint16_t code)
{
    c->socket->close_code = code;
    rpc_http_end(c);
}

/* ---- from the client ---- */

static void socket_request(struct rpc_call *c, struct kvs_view request)
{
    struct rpc_socket *s = c->socket;

    if (c->method == NULL) {
        struct rpc_method *m = server_find_method(c->server, view_str(c->translation->path));

        kvs_assert(m != NULL && m->figures.kind == RPC_BIDI);
        c->method = m;
        call_count_started(c);
        m->handler(m->ctx, c);
    }
    if (!c->answered) {
        call_count_received(c, request.len);
        s->ops->on_message(c, request);
    }
}

static void socket_message(struct rpc_call *c)
{
    struct buf *message = &c->socket->message;
    BUF(request);
    int err;

    err = pb_json_read(c->translation->request, buf_view(message), &request);
    buf_fini(message); /* the next one may be days away */
    buf_init(message);
    if (err == KVS_E_MALFORMED) {
        rpc_fail(c, RPC_INVALID_ARGUMENT, RPC_JSON_MALFORMED);
    } else if (err != 0) {
        rpc_fail_err(c, err);
    } else {
        socket_request(c, buf_view(&request));
    }
}

static void socket_collect(struct rpc_call *c, const struct websocket_part *part)
{
    struct buf *message = &c->socket->message;

    if (part->data.len > c->server->limits.http_body_max - message->len) {
        socket_end(c, CLOSE_TOO_BIG);
        return;
    }
    buf_append_view(message, part->data);
    if (message->failed) {
        rpc_fail_err(c, KVS_E_NOMEM);
    } else if (part->ends) {
        socket_message(c);
    }
}

static void socket_part(struct rpc_call *c, const struct websocket_part *part)
{
    if (part->opcode == WEBSOCKET_CLOSE) {
        socket_end(c, CLOSE_NORMAL);
    } else if (c->conn->out_bytes > c->server->limits.send_total_max) {
        rpc_fail(c, RPC_RESOURCE_EXHAUSTED, RPC_TOO_MANY_UNREAD);
    } else if (part->opcode == WEBSOCKET_BINARY && c->translation != NULL) {
        socket_collect(c, part);
    } else if (part->opcode == WEBSOCKET_PING && socket_write(c, WEBSOCKET_PONG, part->data) != 0) {
        rpc_fail_err(c, KVS_E_NOMEM);
    } else if (c->translation == NULL && c->conn != NULL && rpc_queue_is_full(c)) {
        rpc_stream_pause(c); /* pongs must not pile up for a client that does not read */
    }
}

size_t socket_feed(struct rpc_call *c, struct kvs_view data)
{
    uint8_t room[PART_MAX];
    size_t before = data.len;
    struct websocket_part part;

    c->in_feed = true;
    while (!c->paused && !c->answered && !c->canceled) {
        enum websocket_result result =
            websocket_next(&c->socket->frames, &data, (struct kvs_blob){room, sizeof room}, &part);

        if (result == WEBSOCKET_MORE) {
            break;
        }
        if (result == WEBSOCKET_BAD) {
            socket_end(c, CLOSE_PROTOCOL);
        } else {
            socket_part(c, &part);
        }
    }
    c->in_feed = false;
    return c->answered || c->canceled ? before : before - data.len;
}

/* ---- the stream below ---- */

static void socket_on_bytes(struct rpc_call *c, struct kvs_view data)
{
    size_t used = c->paused || c->backlog.len > 0 ? 0 : socket_feed(c, data);

    buf_append(&c->backlog, (const uint8_t *)data.data + used, data.len - used);
    if (c->backlog.failed) {
        rpc_fail_err(c, KVS_E_NOMEM);
    }
}

static void socket_on_writable(struct rpc_call *c)
{
    const struct rpc_stream_ops *ops = c->socket->ops;

    if (c->translation == NULL) {
        rpc_stream_resume(c);
    }
    if (ops != NULL && ops->on_writable != NULL) {
        ops->on_writable(c);
    }
}

static void socket_on_closed(struct rpc_call *c, bool canceled)
{
    const struct rpc_stream_ops *ops = c->socket->ops;

    if (ops != NULL && ops->on_closed != NULL) {
        ops->on_closed(c, canceled);
    }
}

static const struct rpc_stream_ops socket_ops = {
    .on_message = socket_on_bytes,
    .on_writable = socket_on_writable,
    .on_closed = socket_on_closed,
};

void socket_start(struct rpc_call *c, const struct rpc_stream_ops *ops)
{
    kvs_assert(c->socket->ops == NULL && ops->on_message != NULL);
    c->socket->ops = ops;
}

/* Pages cannot set headers of a WebSocket's request, but what protocols they offer. */
static bool socket_offers_token(struct kvs_view protocols)
{
    return protocols.len > strlen("Bearer,") &&
           memcmp(protocols.data, "Bearer,", strlen("Bearer,")) == 0;
}

bool rpc_http_has_websocket_key(struct rpc_call *c)
{
    struct kvs_view version;
    struct kvs_view key;

    return rpc_call_header(c, "sec-websocket-version", &version) && view_equal_str(version, "13") &&
           rpc_call_header(c, "sec-websocket-key", &key) && key.len > 0;
}

void rpc_http_begin_messages(struct rpc_call *c,
                             const char *protocol,
                             const struct rpc_stream_ops *ops)
{
    c->socket = socket_new();
    if (c->socket == NULL) {
        rpc_http_begin(c, 503, NULL, NULL, 0, ops);
        rpc_http_end(c);
        return;
    }
    c->socket->ops = ops;
    rpc_http_upgrade_websocket(c, protocol, &socket_ops);
}

void socket_open(struct rpc_call *c)
{
    struct kvs_view protocol = {"", 0};

    (void)rpc_call_header(c, "sec-websocket-protocol", &protocol);
    if (!rpc_http_has_websocket_key(c)) {
        rpc_fail(c, RPC_INVALID_ARGUMENT, RPC_WEBSOCKET_NEEDS);
        return;
    }
    rpc_http_upgrade_websocket(c, socket_offers_token(protocol) ? "Bearer" : NULL, &socket_ops);
}
