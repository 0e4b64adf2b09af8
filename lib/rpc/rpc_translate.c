/* gRPC methods for clients that speak HTTP and JSON, as etcd's gateway offers them: the handler
 * gets protobuf and answers with protobuf as ever; here it is translated, and framed.
 *
 *   one answer    200 and the message, or the error's HTTP status and {"error", "message", "code"}
 *   a stream      200, and a line {"result": message} for each, or a last {"error": ...}; without
 *                 any message before it the error's HTTP status. Each line is one chunk of
 *                 HTTP/1.1, since clients such as etcd3gw decode chunk by chunk. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/utf8.h"
#include "base/view.h"
#include "rpc/rpc_call_int.h"

bool rpc_call_is_json(const struct rpc_call *c)
{
    return c->translation != NULL;
}

/* ---- how many at once ---- */

static void translate_request(struct rpc_call *c);

static void json_gave_up(struct rpc_call *c)
{
    list_remove(&c->json_wait);
    rpc_fail_err(c, KVS_E_CANCELED);
}

static void json_enter(struct rpc_call *c)
{
    c->has_json_place = true;
    c->server->n_json++;
    if (c->socket != NULL) {
        socket_open(c);
    } else {
        translate_request(c);
    }
}

static void json_enter_or_wait(struct rpc_call *c)
{
    struct rpc_server *s = c->server;

    if (s->n_json < s->limits.json_calls_max && list_empty(&s->json_waiting)) {
        json_enter(c);
        return;
    }
    list_push_back(&s->json_waiting, &c->json_wait);
    rpc_call_on_cancel(c, json_gave_up);
}

void translate_leave(struct rpc_call *c)
{
    struct rpc_server *s = c->server;

    if (!c->has_json_place) {
        return;
    }
    if (c->method != NULL) {
        call_count_handled(c);
    }
    c->has_json_place = false;
    s->n_json--;
    if (!list_empty(&s->json_waiting)) {
        loop_task_post(s->loop, &s->json_next);
    }
}

void server_run_json(struct loop_task *t)
{
    struct rpc_server *s = container_of(t, struct rpc_server, json_next);

    while (s->n_json < s->limits.json_calls_max && !list_empty(&s->json_waiting)) {
        struct rpc_call *c =
            list_entry(list_pop_front(&s->json_waiting), struct rpc_call, json_wait);

        rpc_call_on_cancel(c, NULL);
        json_enter(c);
    }
}

/* ---- the request ---- */

void rpc_json_call(struct rpc_call *c, const struct rpc_json_method *m)
{
    kvs_assert(c->held && c->kind == RPC_HTTP && c->translation == NULL);
    c->translation = m;
    json_enter_or_wait(c);
}

void rpc_json_socket(struct rpc_call *c, const struct rpc_json_method *m)
{
    kvs_assert(c->held && c->kind == RPC_HTTP && c->translation == NULL && m->two_way);
    c->translation = m;
    c->socket = socket_new();
    if (c->socket == NULL) {
        rpc_fail_err(c, KVS_E_NOMEM);
        return;
    }
    json_enter_or_wait(c);
}

/* Replaces the request by what it says, as protobuf. False: the call has failed. */
static bool translate_body(struct rpc_call *c)
{
    struct buf request;
    int err;

    buf_init(&request);
    err = pb_json_read(c->translation->request, c->request, &request);
    if (err == 0) {
        err = arena_copy(&c->arena, buf_view(&request), &c->request);
    }
    buf_fini(&request);
    rpc_in_fini(&c->in); /* a watch may stay for days */
    if (err == KVS_E_MALFORMED) {
        rpc_fail(c, RPC_INVALID_ARGUMENT, RPC_JSON_MALFORMED);
    } else if (err != 0) {
        rpc_fail_err(c, err);
    }
    return err == 0;
}

static void translate_request(struct rpc_call *c)
{
    const struct rpc_json_method *m = c->translation;
    struct rpc_method *method = server_find_method(c->server, view_str(m->path));

    kvs_assert(method != NULL);
    if (c->conn->out_bytes > c->server->limits.send_total_max) {
        rpc_fail(c, RPC_RESOURCE_EXHAUSTED, RPC_TOO_MANY_UNREAD);
        return;
    }
    if (!translate_body(c)) {
        return;
    }
    c->method = method;
    call_count_started(c);
    call_count_received(c, c->request.len);
    method->handler(method->ctx, c);
    /* A call stays on the wire while its handler runs: it is still there. */
    if (!c->started || c->ops->on_message == NULL) {
        return;
    }
    c->ops->on_message(c, c->request);
    if (!m->stays_open && !c->answered && c->ops->on_half_close != NULL) {
        c->ops->on_half_close(c);
    }
}

/* ---- the answer ---- */

void translate_reply(struct rpc_call *c, struct kvs_view message)
{
    struct buf b;
    int err;

    buf_init(&b);
    err = pb_json_write(c->translation->response, message, &b);
    if (err != 0 || b.failed) {
        buf_fini(&b);
        rpc_fail_err(c, err != 0 ? KVS_E_INTERNAL : KVS_E_NOMEM);
        return;
    }
    call_count_sent(c, message.len);
    rpc_http_reply(c, 200, "application/json", NULL, 0, buf_take(&b));
}

void translate_start(struct rpc_call *c, const struct rpc_stream_ops *ops)
{
    if (c->socket != NULL) {
        socket_start(c, ops);
    } else {
        http_start(c, ops);
    }
}

/* Queues a line of a stream, behind the headers if it is the first. */
static int send_line(struct rpc_call *c, unsigned http_status, const struct buf *line)
{
    if (line->failed) {
        return KVS_E_NOMEM;
    }
    if (c->conn == NULL || c->canceled) {
        return KVS_E_CLOSED;
    }
    if (c->socket != NULL) {
        return line->len > 0 ? socket_send(c, buf_view(line)) : 0;
    }
    if (!c->headers_sent) {
        http_send_headers(c, http_status, "application/json", NULL, 0, SIZE_MAX);
    }
    c->flow.out.next_chunk_len = line->len;
    return line->len > 0 ? rpc_http_write(c, buf_view(line)) : 0;
}

int translate_send(struct rpc_call *c, struct kvs_view head, struct kvs_view rest)
{
    struct buf message;
    struct buf line;
    int err;

    buf_init(&message);
    buf_init(&line);
    buf_append_view(&message, head);
    buf_append_view(&message, rest);
    buf_append_str(&line, "{\"result\":");
    err = message.failed ? KVS_E_NOMEM
                         : pb_json_write(c->translation->response, buf_view(&message), &line);
    buf_append_str(&line, "}\n");
    if (err == 0) {
        call_count_sent(c, message.len);
        err = send_line(c, 200, &line);
    }
    buf_fini(&line);
    buf_fini(&message);
    return err;
}

/* Appends the last line of a stream that failed. */
static void put_error(struct buf *b, enum rpc_status status, const char *text)
{
    /* etcd 3.6 has "code", and 3.4 the other two. */
    buf_printf(b, "{\"error\":{\"code\":%u,\"grpc_code\":%u,\"http_code\":%u,\"message\":",
               (unsigned)status, (unsigned)status, rpc_status_http(status));
    utf8_append_json(b, view_str(text != NULL ? text : ""));
    buf_append_str(b, "}}\n");
}

void translate_finish(struct rpc_call *c, enum rpc_status status, const char *text)
{
    struct buf line;
    int err;

    buf_init(&line);
    if (status != RPC_OK) {
        put_error(&line, status, text);
    }
    err = send_line(c, status == RPC_OK ? 200 : rpc_status_http(status), &line);
    buf_fini(&line);
    if (err == KVS_E_NOMEM) {
        http_fail(c, status, text); /* it has begun: the connection breaks */
    } else {
        rpc_http_end(c);
    }
}
