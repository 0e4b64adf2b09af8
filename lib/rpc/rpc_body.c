/* Bodies of HTTP requests whose handler runs at the headers (rpc_limits.http_headers_first). Until
 * it asks for the body, the client is held back by the stream's window or by the socket. */
#include "base/assert.h"
#include "rpc/rpc_call_int.h"

static void body_let_in(struct rpc_call *c)
{
    if (c->body_state != BODY_HELD_BACK || c->conn == NULL) {
        return;
    }
    if (c->conn->kind == CONN_H2) {
        h2_call_consumed(c, c->in.part.len);
    } else {
        stream_resume(c->conn->stream);
    }
}

void body_drop(struct rpc_call *c, int why)
{
    if (c->body_state != BODY_HELD_BACK && c->body_state != BODY_READING) {
        return;
    }
    body_let_in(c);
    c->body_state = BODY_DROPPED;
    c->body_error = why;
    rpc_in_fini(&c->in);
    buf_init(&c->in.part);
    call_recount(c);
}

void body_fail(struct rpc_call *c, int err)
{
    bool is_awaited = c->body_state == BODY_READING;

    body_drop(c, err);
    if (is_awaited) {
        c->on_body(c, err);
    }
}

void body_take(struct rpc_call *c, struct kvs_view data)
{
    int err = 0;

    if (data.len > c->server->limits.http_body_max - c->in.part.len) {
        err = KVS_E_TOO_LONG;
    } else if (rpc_in_append(&c->in, data) != RPC_IN_MORE) {
        err = KVS_E_BUSY;
    } else {
        call_recount(c);
        err = rpc_call_is_over_budget(c) ? KVS_E_BUSY : 0;
    }
    if (err != 0) {
        body_fail(c, err);
    } else if (c->body_state == BODY_READING) {
        h2_call_consumed(c, data.len);
    } else if (c->conn->kind == CONN_H1) {
        stream_pause(c->conn->stream);
    }
}

void body_end(struct rpc_call *c)
{
    bool is_awaited = c->body_state == BODY_READING;

    if (c->body_state == BODY_DROPPED) {
        return;
    }
    body_let_in(c);
    c->body_state = BODY_WHOLE;
    c->request = buf_view(&c->in.part);
    if (is_awaited) {
        c->on_body(c, 0);
    }
}

bool rpc_http_has_unread_body(const struct rpc_call *c)
{
    return c->body_state != BODY_WHOLE;
}

int rpc_http_read_body(struct rpc_call *c, void (*on_body)(struct rpc_call *c, int err))
{
    kvs_assert(c->held && c->body_state != BODY_READING);
    if (c->body_state != BODY_HELD_BACK) {
        return c->body_error;
    }
    if (c->conn == NULL) {
        return KVS_E_CLOSED;
    }
    body_let_in(c);
    c->body_state = BODY_READING;
    c->on_body = on_body;
    if (call_expects_continue(c)) {
        c->continued = true;
        if (c->conn->kind == CONN_H2) {
            h2_call_continue(c);
        } else {
            h1_call_continue(c);
        }
    }
    return RPC_BODY_PENDING;
}

void rpc_http_skip_body(struct rpc_call *c)
{
    body_drop(c, KVS_E_CLOSED);
}
