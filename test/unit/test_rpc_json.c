/* Streams for JSON clients: WebSocket both ways, in any pieces, and how many calls there may be. */
#include "rpc_fixture.h"

#include "rpc/etcd_pb.h"
#include "test_base.h"

enum { OPCODE_TEXT = 1, OPCODE_BINARY = 2, OPCODE_CLOSE = 8, OPCODE_PING = 9, FIN = 0x80 };

#define HELLO                                                                                      \
    "GET /chat HTTP/1.1\r\nHost: h\r\nConnection: keep-alive, Upgrade\r\nUpgrade: websocket\r\n"   \
    "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
#define POST_CHAT "POST /chat HTTP/1.1\r\nHost: h\r\nContent-Length: 8\r\n\r\n{\"ID\":5}"

static struct fixture fx;
static unsigned n_closed;
static unsigned n_messages;
static struct rpc_call *paused;
static bool pauses;

/* Says each ID again. */
static void chat_message(struct rpc_call *c, struct kvs_view message)
{
    struct kvs_lease_keepalive_req req;
    struct kvs_lease_keepalive_resp resp = {0};
    ARENA(arena);
    BUF(b);

    n_messages++;
    assert_int_equal(etcd_pb_decode_lease_keepalive_req(&arena, message, &req), 0);
    resp.id = req.id;
    etcd_pb_encode_lease_keepalive_resp(&b, &resp);
    assert_int_equal(rpc_stream_send_copy(c, buf_view(&b)), 0);
    if (pauses) {
        rpc_stream_pause(c);
        paused = c;
    }
}

static void chat_half_close(struct rpc_call *c)
{
    rpc_stream_finish(c, RPC_OK, NULL);
}

static void chat_closed(struct rpc_call *c, bool canceled)
{
    (void)c;
    (void)canceled;
    n_closed++;
}

static void chat_handle(void *ctx, struct rpc_call *c)
{
    static const struct rpc_stream_ops ops = {
        .on_message = chat_message, .on_half_close = chat_half_close, .on_closed = chat_closed};

    (void)ctx;
    rpc_stream_start(c, &ops);
}

static void http_handle(void *ctx, struct rpc_call *c)
{
    static const struct rpc_json_method chat = {"/t.T/Chat", &etcd_pb_lease_keepalive_req,
                                                &etcd_pb_lease_keepalive_resp, .two_way = true};

    (void)ctx;
    if (rpc_http_wants_websocket(c)) {
        rpc_json_socket(c, &chat);
    } else {
        rpc_json_call(c, &chat);
    }
}

static int setup(void **state)
{
    const struct rpc_limits limits = {.http_body_max = 20000, .json_calls_max = 2};

    (void)state;
    n_closed = 0;
    n_messages = 0;
    paused = NULL;
    pauses = false;
    fixture_init(&fx, &limits, NULL);
    assert_int_equal(rpc_method(fx.server, "/t.T/Chat", RPC_BIDI, chat_handle, NULL), 0);
    rpc_http(fx.server, http_handle, NULL);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture_fini(&fx);
    return 0;
}

/* As a client has to: masked. */
static void put_frame(struct buf *b, unsigned first, const char *text)
{
    static const uint8_t mask[4] = {1, 2, 3, 250};
    size_t len = strlen(text);

    buf_append_u8(b, (uint8_t)first);
    buf_append_u8(b, (uint8_t)(0x80 | (len < 126 ? len : 126)));
    if (len >= 126) {
        buf_append_u8(b, (uint8_t)(len >> 8));
        buf_append_u8(b, (uint8_t)len);
    }
    buf_append(b, mask, sizeof mask);
    for (size_t i = 0; i < len; i++) {
        buf_append_u8(b, (uint8_t)text[i] ^ mask[i % 4]);
    }
}

static void say_frame(struct raw *raw, unsigned first, const char *text)
{
    BUF(b);

    put_frame(&b, first, text);
    raw_send(raw, b.data, b.len);
}

static void open_socket(struct raw *raw)
{
    raw_open(&fx, raw);
    raw_say(raw, HELLO);
    fixture_wait(&fx, raw_has(raw, "\r\n\r\n"));
    assert_true(raw_has(raw, "HTTP/1.1 101 Switching Protocols\r\n"));
    assert_true(raw_has(raw, "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n"));
}

TEST_WITH(every_message_is_a_request, setup, teardown)
{
    struct raw raw;

    open_socket(&raw);
    say_frame(&raw, FIN | OPCODE_TEXT, "{\"ID\":\"7\"}");
    fixture_wait(&fx, raw_has(&raw, "\x81\x15{\"result\":{\"ID\":\"7\"}}"));
    say_frame(&raw, FIN | OPCODE_BINARY, "{\"ID\":8}\n");
    fixture_wait(&fx, raw_has(&raw, "\x81\x15{\"result\":{\"ID\":\"8\"}}"));
    say_frame(&raw, FIN | OPCODE_PING, "there?");
    fixture_wait(&fx, raw_has(&raw, "\x8a\x06there?"));
    say_frame(&raw, FIN | OPCODE_CLOSE, "");
    fixture_wait(&fx, raw.closed);
    assert_true(raw_has(&raw, "\x88\x02\x03\xe8"));
    assert_int_equal(n_closed, 1);
    raw_close(&fx, &raw);
}

/* The request, a message in two frames and a ping between them, cut in two anywhere. */
TEST_WITH(pieces_do_not_matter, setup, teardown)
{
    BUF(b);

    buf_append_str(&b, HELLO);
    put_frame(&b, OPCODE_TEXT, "{\"I");
    put_frame(&b, FIN | OPCODE_PING, "x");
    put_frame(&b, FIN, "D\":9}");
    for (size_t cut = 1; cut < b.len; cut += 3) {
        struct raw raw;

        raw_open(&fx, &raw);
        raw_send(&raw, b.data, cut);
        (void)loop_turn(fx.loop, false);
        (void)loop_turn(fx.loop, false);
        raw_send(&raw, b.data + cut, b.len - cut);
        fixture_wait(&fx, raw_has(&raw, "{\"result\":{\"ID\":\"9\"}}"));
        assert_true(raw_has(&raw, "\x8a\x01x"));
        raw_close(&fx, &raw);
    }
}

/* A stream that pauses gets the rest when it goes on, also what had come already. */
TEST_WITH(a_pause_loses_nothing, setup, teardown)
{
    BUF(b);
    struct raw raw;

    pauses = true;
    for (int i = 0; i < 3; i++) {
        put_frame(&b, FIN | OPCODE_TEXT, "{\"ID\":3}");
    }
    open_socket(&raw);
    raw_send(&raw, b.data, b.len);
    for (unsigned i = 1; i <= 3; i++) {
        fixture_wait(&fx, paused != NULL);
        assert_int_equal(n_messages, i);
        rpc_stream_resume(paused);
        paused = i < 3 ? NULL : paused;
    }
    raw_close(&fx, &raw);
}

static void expect_end(unsigned first, const char *text, const char *answer)
{
    struct raw raw;

    open_socket(&raw);
    say_frame(&raw, first, text);
    fixture_wait(&fx, raw.closed);
    assert_true(raw_has(&raw, answer));
    raw_close(&fx, &raw);
}

TEST_WITH(bad_clients_hear_why, setup, teardown)
{
    static char large[20002];
    struct raw raw;

    memset(large, ' ', sizeof large - 1);
    expect_end(FIN | OPCODE_TEXT, "{\"ID\":", "\"grpc_code\":3,\"http_code\":400,");
    expect_end(FIN | OPCODE_TEXT, large, "\x88\x02\x03\xf1");       /* 1009 */
    expect_end(FIN | 0x40 | OPCODE_TEXT, "{}", "\x88\x02\x03\xea"); /* 1002 */
    raw_open(&fx, &raw);
    raw_say(&raw, "GET /chat HTTP/1.1\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n");
    fixture_wait(&fx, raw_has(&raw, "HTTP/1.1 400 "));
    raw_close(&fx, &raw);
    assert_int_equal(n_messages, 0);
}

/* Two may be served: the third waits, the fourth has no patience, and the end of one of the two is
 * the third's turn. */
TEST_WITH(calls_beyond_the_limit_wait, setup, teardown)
{
    struct raw sockets[2];
    struct raw third;
    struct raw fourth;

    open_socket(&sockets[0]);
    open_socket(&sockets[1]);
    raw_open(&fx, &fourth);
    raw_say(&fourth, POST_CHAT);
    raw_open(&fx, &third);
    raw_say(&third, POST_CHAT);
    say_frame(&sockets[0], FIN | OPCODE_TEXT, "{\"ID\":1}");
    fixture_wait(&fx, raw_has(&sockets[0], "{\"result\":"));
    raw_close(&fx, &fourth);
    assert_int_equal(third.received.len, 0);
    raw_close(&fx, &sockets[1]);
    fixture_wait(&fx, raw_has(&third, "{\"result\":{\"ID\":\"5\"}}"));
    raw_close(&fx, &third);
    raw_close(&fx, &sockets[0]);
}
