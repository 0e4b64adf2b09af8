/* What a plugin, or a pod with a gRPC probe, sends to a client with a unary call and a stream. Each
 * call ends once, and no message exceeds the limit. The input is a list of frames with one byte
 * each for length, type, flags and stream. Types from ACTION_PAUSE on are actions of the client. */
#include "input.h"

#include "base/buf.h"
#include "fake_stream.h"
#include "rpc/rpc_client.h"

enum { MESSAGE_MAX = 300, FRAME_SETTINGS = 4 };
enum { ACTION_PAUSE = 12, ACTION_RESUME, ACTION_CANCEL, ACTION_HALF_CLOSE, TYPE_COUNT };

static void on_message(struct rpc_client_call *call, struct kvs_view message)
{
    BUF(copy); /* so that the sanitizer checks each byte */

    kvs_assert(!*(bool *)call->ctx && message.len <= MESSAGE_MAX);
    buf_append_view(&copy, message);
}

static void on_done(struct rpc_client_call *call,
                    enum rpc_status status,
                    const char *text,
                    struct kvs_view response)
{
    on_message(call, response);
    kvs_assert(status <= RPC_UNAUTHENTICATED && (status == RPC_OK || response.len == 0) &&
               text != NULL);
    *(bool *)call->ctx = true;
}

static void receive_frame(struct loop *l,
                          struct stream *s,
                          uint8_t type,
                          uint8_t flags,
                          uint8_t id,
                          struct kvs_view payload)
{
    const uint8_t head[] = {0, 0, (uint8_t)payload.len, type, flags, 0, 0, 0, id};

    fake_receive(l, s, head, sizeof head);
    fake_receive(l, s, payload.data, payload.len);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const actions[])(struct rpc_client_call *) = {
        rpc_client_pause, rpc_client_resume, rpc_client_cancel, rpc_client_half_close};
    static const struct rpc_client_options options = {.target = {.host = "fuzz", .port = 1},
                                                      .recv_message_max = MESSAGE_MAX};
    static struct loop *loop;
    struct kvs_view bytes = view_make(data, size);
    bool is_done[2] = {false, false};
    struct rpc_client_call unary = {.on_done = on_done, .ctx = &is_done[0]};
    struct rpc_client_call stream = {
        .on_done = on_done, .on_message = on_message, .ctx = &is_done[1]};
    struct rpc_client *client;
    struct stream s;

    kvs_assert(loop != NULL || loop_new(&loop) == 0);
    fake_next_connection = &s;
    kvs_assert(rpc_client_new(loop, &options, &client) == 0);
    kvs_assert(rpc_client_unary(client, &unary, "/t.T/A", view_str("a"), 0) == 0);
    kvs_assert(rpc_client_stream_start(client, &stream, "/t.T/B", NULL, 0, 0) == 0);
    while (fake_next_connection != NULL) {
        (void)loop_turn(loop, false);
    }
    s.ops->on_open(s.ctx);
    receive_frame(loop, &s, FRAME_SETTINGS, 0, 0, view_str(""));
    while (bytes.len > 0 && !s.closing) {
        uint8_t len = take_byte(&bytes);
        uint8_t type = take_byte(&bytes) % TYPE_COUNT;
        uint8_t flags = take_byte(&bytes);
        uint8_t id = take_byte(&bytes) % 8;

        if (type < ACTION_PAUSE) {
            receive_frame(loop, &s, type, flags, id, take_bytes(&bytes, len));
        } else if (!is_done[1]) {
            actions[type - ACTION_PAUSE](&stream);
        }
    }
    fake_end(loop, &s);
    rpc_client_free(client);
    (void)loop_turn(loop, false);
    kvs_assert(is_done[0] && is_done[1]);
    return 0;
}
