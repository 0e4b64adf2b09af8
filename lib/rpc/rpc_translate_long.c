/* Long unary answers for JSON clients. They are translated as fast as the client reads, so their
 * text is never in memory as a whole. The handler either writes the message in pieces
 * (rpc_reply_begin), or hands over all of it and is done (rpc_reply). */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "rpc/rpc_call_int.h"

struct rpc_long_json {
    struct pb_json_writer writer;
    struct kvs_blob message; /* of rpc_reply; counted in conn->out_bytes */
    struct kvs_view rest;    /* of `message`, not yet translated */
};

/* Queues the text for the front of `*wire`. `ends`: nothing follows `*wire`. */
static int long_json_queue(struct rpc_call *c, struct kvs_view *wire, size_t enough, bool ends)
{
    BUF(text);

    if (c->long_json == NULL) {
        c->long_json = kvs_calloc(1, sizeof *c->long_json);
        if (c->long_json == NULL) {
            return KVS_E_NOMEM;
        }
        pb_json_begin(&c->long_json->writer, c->translation->response, &text);
    }
    if (pb_json_feed(&c->long_json->writer, wire, enough, &text) != 0) {
        return KVS_E_INTERNAL;
    }
    ends = ends && wire->len == 0;
    if (ends) {
        pb_json_end(&c->long_json->writer, &text);
    }
    if (text.failed || rpc_out_copy(&c->flow.out, c->server->pool, buf_view(&text)) != 0) {
        return KVS_E_NOMEM;
    }
    if (!c->headers_sent) {
        http_send_headers(c, 200, "application/json", NULL, 0, SIZE_MAX);
    }
    c->flow.out.finished = ends;
    call_wake(c);
    return 0;
}

int long_json_write(struct rpc_call *c, struct kvs_view fields)
{
    return long_json_queue(c, &fields, SIZE_MAX, fields.len == c->reply_left);
}

void long_json_reply(struct rpc_call *c, struct kvs_blob message)
{
    struct kvs_view rest = view_make(message.data, message.len);
    int err = c->conn == NULL ? KVS_E_CANCELED : long_json_queue(c, &rest, RPC_QUEUE_HIGH, true);

    if (err != 0) {
        kvs_free(message.data);
        rpc_fail_err(c, err);
        return;
    }
    c->long_json->message = message;
    c->long_json->rest = rest;
    c->conn->out_bytes += message.len;
    call_count_sent(c, message.len);
    call_decide(c, RPC_OK, NULL);
    call_complete(c);
}

bool long_json_has_more(const struct rpc_call *c)
{
    return c->long_json != NULL && c->long_json->rest.len > 0;
}

void long_json_go_on(struct rpc_call *c)
{
    kvs_assert(c->conn != NULL && !c->held && c->long_json != NULL);
    if (long_json_queue(c, &c->long_json->rest, RPC_QUEUE_HIGH, true) != 0) {
        long_json_free(c);
        call_abort(c);
    }
}

void long_json_free(struct rpc_call *c)
{
    if (c->long_json != NULL) {
        c->conn->out_bytes -= c->long_json->message.len;
        kvs_free(c->long_json->message.data);
        kvs_free(c->long_json);
        c->long_json = NULL;
    }
}
