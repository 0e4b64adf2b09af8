#include "reply.h"

const char *request_header(struct rpc_call *call, const char *name)
{
    struct kvs_view value;

    return rpc_call_header(call, name, &value) ? text_of(value) : "";
}

yyjson_mut_val *request_json(struct rpc_call *call)
{
    struct kvs_view body = rpc_call_request(call);

    return body.len > 0 ? json_parse(body) : NULL;
}

bool request_offers(struct rpc_call *call, const char *protocol)
{
    const char *list = request_header(call, "sec-websocket-protocol");

    for (struct kvs_view item; view_next_item(&list, &item);) {
        if (view_equal_str(item, protocol)) {
            return rpc_http_wants_websocket(call);
        }
    }
    return false;
}

void reply_frame(struct rpc_call *call, enum websocket_opcode opcode, struct kvs_view data)
{
    BUF(frame);

    websocket_put_head(&frame, opcode, data.len);
    buf_append_view(&frame, data);
    if (frame.failed || rpc_http_write(call, buf_view(&frame)) == KVS_E_NOMEM) {
        rpc_fail_err(call, KVS_E_NOMEM);
    }
}

void reply_begin_stream(struct rpc_call *call, unsigned status, const struct rpc_stream_ops *ops)
{
    rpc_http_upgrade_websocket(call, STREAM_PROTOCOL, ops);
    reply_frame(call, WEBSOCKET_TEXT, view_str(textf("{\"status\":%u}", status)));
}

void reply_end_stream(struct rpc_call *call, bool is_complete)
{
    unsigned code = is_complete ? 1000 : 1011;
    const uint8_t bytes[] = {(uint8_t)(code >> 8), (uint8_t)code};

    reply_frame(call, WEBSOCKET_CLOSE, view_make(bytes, sizeof bytes));
    rpc_http_end(call);
}

void reply_text(struct rpc_call *call, unsigned status, const char *type, struct kvs_view body)
{
    struct buf copy;

    buf_init(&copy);
    buf_append_view(&copy, body);
    status = copy.failed ? 500 : status;
    rpc_http_reply(call, status, type, NULL, 0, buf_take(&copy));
}

static void ignore_message(struct rpc_call *call, struct kvs_view data)
{
    (void)call;
    (void)data;
}

static void ignore_close(struct rpc_call *call, bool canceled)
{
    (void)call;
    (void)canceled;
}

void reply_json(struct rpc_call *call, unsigned status, yyjson_mut_val *body)
{
    static const struct rpc_stream_ops ops = {.on_message = ignore_message,
                                              .on_closed = ignore_close};

    if (!rpc_call_is_canceled(call) && request_offers(call, STREAM_PROTOCOL)) {
        reply_begin_stream(call, status, &ops);
        reply_frame(call, WEBSOCKET_BINARY, view_str(json_text(body)));
        reply_end_stream(call, true);
    } else {
        reply_text(call, status, "application/json", view_str(json_text(body)));
    }
}

yyjson_mut_val *reply_status(unsigned status, const char *reason, const char *message)
{
    return jsonf("{\"kind\":\"Status\",\"apiVersion\":\"v1\",\"status\":\"Failure\",\"code\":%u,"
                 "\"reason\":\"%s\",\"message\":%s}",
                 status, reason, text_quoted(text_valid(view_str(message)).data));
}

void reply_error(struct rpc_call *call, unsigned status, const char *reason, const char *message)
{
    reply_json(call, status, reply_status(status, reason, message));
}
