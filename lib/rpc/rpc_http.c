/* What a handler may do with an HTTP request, whichever version brought it. */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/number.h"
#include "base/utf8.h"
#include "base/view.h"
#include "rpc/rpc_call_int.h"
#include "rpc/websocket.h"

struct kvs_view rpc_http_method(const struct rpc_call *c)
{
    return c->http_method;
}

struct kvs_view rpc_http_query(const struct rpc_call *c)
{
    return c->query;
}

/* A line end in a value would begin a field, or a response, of somebody else's making. */
bool http_field_is_safe(const struct rpc_http_field *field)
{
    return strpbrk(field->name, "\r\n: ") == NULL && strpbrk(field->value, "\r\n") == NULL;
}

const char *http_date(struct rpc_server *s)
{
    static const char days[][4] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static const char months[][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                     "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    const struct clock *clock = loop_clock(s->loop);
    uint64_t now_s = clock->wall_ns(clock->ctx) / 1000000000;
    time_t time = (time_t)now_s;
    struct tm tm;

    if (now_s != s->date_s && gmtime_r(&time, &tm) != NULL) {
        (void)snprintf(s->date, sizeof s->date, "%s, %02u %s %04u %02u:%02u:%02u GMT",
                       days[tm.tm_wday % 7], (unsigned)tm.tm_mday % 100, months[tm.tm_mon % 12],
                       (unsigned)(tm.tm_year + 1900) % 10000, (unsigned)tm.tm_hour % 100,
                       (unsigned)tm.tm_min % 100, (unsigned)tm.tm_sec % 100);
        s->date_s = now_s;
    }
    return s->date;
}

static void http_h2_headers(struct rpc_call *c,
                            unsigned status,
                            const char *content_type,
                            const struct rpc_http_field *fields,
                            size_t n_fields,
                            size_t length)
{
    nghttp2_nv out[RPC_HTTP_FIELDS_MAX + 4];
    const char *date = http_date(c->server);
    char number[NUMBER_DIGITS_MAX];
    char size[24];
    size_t n = 0;

    kvs_assert(n_fields <= RPC_HTTP_FIELDS_MAX);
    out[n++] = h2_field(":status", number, (size_t)(number_put(number, status % 1000) - number));
    out[n++] = h2_field("date", date, strlen(date));
    out[n - 1].flags = NGHTTP2_NV_FLAG_NONE; /* it is written anew before this leaves */
    if (content_type != NULL) {
        out[n++] = h2_field("content-type", content_type, strlen(content_type));
    }
    if (length != SIZE_MAX) {
        out[n++] = h2_field("content-length", size, (size_t)(number_put(size, length) - size));
    }
    for (size_t i = 0; i < n_fields; i++) {
        if (!http_field_is_safe(&fields[i])) {
            continue;
        }
        out[n] = h2_field(fields[i].name, fields[i].value, strlen(fields[i].value));
        /* A value that never repeats would only push the others out of the compression table. */
        out[n++].flags = strcmp(fields[i].name, "audit-id") == 0 ? NGHTTP2_NV_FLAG_NO_INDEX
                                                                 : NGHTTP2_NV_FLAG_NONE;
    }
    h2_call_headers(c, out, n, length == 0 || c->head_request);
}

int rpc_http_add_field(struct rpc_call *c, const char *name, const char *value)
{
    struct rpc_http_field field = {
        .name = arena_strndup(&c->arena, name, strlen(name)),
        .value = arena_strndup(&c->arena, value, strlen(value)),
    };

    if (c->n_added == RPC_HTTP_ADDED_MAX) {
        return KVS_E_TOO_LONG;
    }
    if (field.name == NULL || field.value == NULL) {
        return KVS_E_NOMEM;
    }
    c->added[c->n_added++] = field;
    return 0;
}

void http_send_headers(struct rpc_call *c,
                       unsigned status,
                       const char *content_type,
                       const struct rpc_http_field *fields,
                       size_t n_fields,
                       size_t length)
{
    struct rpc_http_field all[RPC_HTTP_FIELDS_MAX];

    kvs_assert(!c->headers_sent && c->conn != NULL);
    c->headers_sent = true;
    if (c->n_added > 0 && n_fields + c->n_added <= RPC_HTTP_FIELDS_MAX) {
        if (n_fields > 0) {
            memcpy(all, fields, n_fields * sizeof *fields);
        }
        memcpy(all + n_fields, c->added, c->n_added * sizeof *c->added);
        fields = all;
        n_fields += c->n_added;
    }
    body_drop(c, KVS_E_CLOSED);
    if (c->conn->kind == CONN_H2) {
        http_h2_headers(c, status, content_type, fields, n_fields, length);
    } else if (c->conn->kind == CONN_FRONT) {
        c->conn->front->headers(c, status, content_type, fields, n_fields);
    } else {
        h1_call_headers(c, status, content_type, fields, n_fields, length);
    }
    if (c->head_request || status == 204 || status == 304) {
        rpc_out_clear(&c->flow.out);
    }
}

/* The whole response, for whoever is still there. Moves `body`. */
static void http_answer(struct rpc_call *c,
                        unsigned status,
                        const char *content_type,
                        const struct rpc_http_field *fields,
                        size_t n_fields,
                        struct kvs_blob body)
{
    size_t length = body.len;

    c->answered = true;
    if (c->conn == NULL || length == 0) {
        kvs_free(body.data);
    } else if (rpc_out_blob(&c->flow.out, c->server->pool, body, false) != 0) {
        status = 503;
        length = 0;
    }
    if (c->conn != NULL) {
        http_send_headers(c, status, content_type, fields, n_fields, length);
        c->flow.out.finished = true;
        call_wake(c);
    }
}

void rpc_http_reply(struct rpc_call *c,
                    unsigned status,
                    const char *content_type,
                    const struct rpc_http_field *fields,
                    size_t n_fields,
                    struct kvs_blob body)
{
    loop_assert_owner(c->server->loop);
    kvs_assert(c->held && c->kind == RPC_HTTP && !c->started && (!c->answered || c->given_up));
    if (c->given_up) {
        kvs_free(body.data);
    } else {
        http_answer(c, status, content_type, fields, n_fields, body);
    }
    call_complete(c);
}

void rpc_http_give_up(struct rpc_call *c,
                      unsigned status,
                      const char *content_type,
                      const struct rpc_http_field *fields,
                      size_t n_fields,
                      struct kvs_blob body)
{
    kvs_assert(c->held && c->kind == RPC_HTTP && !c->given_up);
    if (c->conn == NULL || c->answered || c->started) {
        kvs_free(body.data);
        if (c->conn != NULL && !c->answered) {
            call_abort(c);
        }
        return;
    }
    http_answer(c, status, content_type, fields, n_fields, body);
    c->given_up = true;
    c->canceled = true;
    call_notify_canceled(c);
}

void http_start(struct rpc_call *c, const struct rpc_stream_ops *ops)
{
    kvs_assert(c->held && c->kind == RPC_HTTP && !c->started && (!c->answered || c->given_up));
    c->on_cancel = NULL;
    c->started = true;
    c->ops = ops;
    if (c->conn == NULL) {
        /* Nobody is there any more. The stream's only event, its end, comes as for any other:
         * later. */
        list_remove(&c->ready);
        list_push_back(&c->server->closing, &c->ready);
        loop_task_post(c->server->loop, &c->server->close_task);
    }
}

void rpc_http_begin(struct rpc_call *c,
                    unsigned status,
                    const char *content_type,
                    const struct rpc_http_field *fields,
                    size_t n_fields,
                    const struct rpc_stream_ops *ops)
{
    http_start(c, ops);
    if (c->conn != NULL && !c->given_up) {
        http_send_headers(c, status, content_type, fields, n_fields, SIZE_MAX);
        call_wake(c);
    }
}

/* `head` (copied), then the bytes of `payload` from `skip` on. */
static int
http_queue_part(struct rpc_call *c, struct kvs_view head, struct rcbuf *payload, size_t skip)
{
    struct rpc_piece *piece =
        rpc_out_push(&c->flow.out, c->server->pool, head.len, payload->len - skip);

    if (piece == NULL) {
        return KVS_E_NOMEM;
    }
    if (head.len > 0) {
        memcpy(piece->head, head.data, head.len);
    }
    piece->shared = rcbuf_ref(payload);
    piece->payload = payload->data + skip;
    return 0;
}

/* `payload` NULL: none. */
static int http_write(struct rpc_call *c, struct kvs_view data, struct rcbuf *payload, size_t skip)
{
    int err;

    kvs_assert(c->held && c->kind == RPC_HTTP && c->started);
    if (c->conn == NULL || c->answered || c->canceled) {
        return KVS_E_CLOSED;
    }
    if (c->head_request) {
        return 0;
    }
    err = payload == NULL ? rpc_out_copy(&c->flow.out, c->server->pool, data)
                          : http_queue_part(c, data, payload, skip);
    if (err == 0) {
        call_wake(c);
        c->was_high = c->was_high || rpc_queue_is_full(c);
    }
    return err;
}

int rpc_http_write(struct rpc_call *c, struct kvs_view data)
{
    return http_write(c, data, NULL, 0);
}

int rpc_http_write_rcbuf(struct rpc_call *c, struct kvs_view head, struct rcbuf *payload)
{
    return http_write(c, head, payload, 0);
}

int rpc_http_write_part(struct rpc_call *c,
                        struct kvs_view head,
                        struct rcbuf *payload,
                        size_t skip)
{
    return http_write(c, head, payload, skip);
}

void rpc_http_end(struct rpc_call *c)
{
    kvs_assert(c->held && c->kind == RPC_HTTP && c->started);
    if (c->answered || c->conn == NULL) {
        return;
    }
    if (c->socket != NULL) {
        socket_write_close(c);
    }
    c->answered = true;
    c->flow.out.finished = true;
    call_wake(c);
}

/* ---- another protocol ---- */

static bool http_says(struct kvs_view value, const char *word)
{
    size_t len = strlen(word);

    for (size_t i = 0; i + len <= value.len; i++) {
        if (strncasecmp((const char *)value.data + i, word, len) == 0) {
            return true;
        }
    }
    return false;
}

bool rpc_http_may_upgrade(struct rpc_call *c)
{
    struct kvs_view connection;
    struct kvs_view protocol;

    return c->conn != NULL &&
           (c->conn->kind == CONN_FRONT ? c->conn->front->may_upgrade : c->conn->kind == CONN_H1) &&
           !c->server->draining && rpc_call_header(c, "upgrade", &protocol) &&
           rpc_call_header(c, "connection", &connection) && http_says(connection, "upgrade");
}

void rpc_http_upgrade(struct rpc_call *c,
                      const struct rpc_http_field *fields,
                      size_t n_fields,
                      const struct rpc_stream_ops *ops)
{
    kvs_assert(ops->on_message != NULL);
    http_start(c, ops);
    c->upgraded = !c->given_up;
    if (c->conn != NULL && !c->given_up) {
        c->headers_sent = true;
        if (c->conn->kind == CONN_FRONT) {
            c->conn->front->headers(c, 101, NULL, fields, n_fields);
        } else {
            h1_call_upgrade(c, fields, n_fields);
        }
        call_wake(c);
    }
}

bool rpc_http_wants_websocket(struct rpc_call *c)
{
    struct kvs_view protocol;

    return rpc_http_may_upgrade(c) && rpc_call_header(c, "upgrade", &protocol) &&
           http_says(protocol, "websocket");
}

void rpc_http_upgrade_websocket(struct rpc_call *c,
                                const char *protocol,
                                const struct rpc_stream_ops *ops)
{
    char accept[WEBSOCKET_ACCEPT_SIZE];
    const struct rpc_http_field fields[] = {{"Upgrade", "websocket"},
                                            {"Connection", "Upgrade"},
                                            {"Sec-WebSocket-Accept", accept},
                                            {"Sec-WebSocket-Protocol", protocol}};
    struct kvs_view key = {"", 0};
    bool has_protocol = protocol != NULL && *protocol != '\0';

    (void)rpc_call_header(c, "sec-websocket-key", &key);
    websocket_accept(key, accept);
    rpc_http_upgrade(c, fields, ARRAY_LEN(fields) - !has_protocol, ops);
}

/* ---- errors ---- */

void http_fail(struct rpc_call *c, enum rpc_status status, const char *text)
{
    struct buf b;

    if (c->started) {
        if (!c->answered) {
            call_abort(c);
        }
        return;
    }
    buf_init(&b);
    /* The text twice: clients of etcd's gateway look for the one or the other. */
    buf_append_str(&b, "{\"error\":");
    utf8_append_json(&b, view_str(text != NULL ? text : ""));
    buf_append_str(&b, ",\"message\":");
    utf8_append_json(&b, view_str(text != NULL ? text : ""));
    buf_printf(&b, ",\"code\":%u}", (unsigned)status);
    if (b.failed) {
        buf_fini(&b);
        buf_init(&b);
    }
    rpc_http_reply(c, rpc_status_http(status), "application/json", NULL, 0, buf_take(&b));
}
