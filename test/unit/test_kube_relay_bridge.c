/* WebSocket clients and SPDY kubelets: what the one says is what the other hears, however the bytes
 * are cut. */
#include "kube/api/relay/bridge.h"

#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/relay/spdy.h"
#include "rpc/websocket.h"
#include "test_base.h"

#define ALL                                                                                        \
    (1u << BRIDGE_STDIN | 1u << BRIDGE_STDOUT | 1u << BRIDGE_STDERR | 1u << BRIDGE_ERROR |         \
     1u << BRIDGE_RESIZE)

/* A client's frame, masked. `head`: FIN and opcode. */
static void put_frame(struct buf *to, uint8_t head, const char *data, size_t len)
{
    static const uint8_t mask[4] = {1, 2, 3, 4};

    buf_append_u8(to, head);
    if (len < 126) {
        buf_append_u8(to, (uint8_t)(0x80 | len));
    } else {
        buf_append_u8(to, 0x80 | 126);
        buf_append_u8(to, (uint8_t)(len >> 8));
        buf_append_u8(to, (uint8_t)len);
    }
    buf_append(to, mask, sizeof mask);
    for (size_t i = 0; i < len; i++) {
        buf_append_u8(to, (uint8_t)data[i] ^ mask[i % 4]);
    }
}

/* Feeds `input` in pieces of `step` bytes; what a kubelet makes of the answer, as text: "1:abc"
 * for data, "1." for the end of a stream. Pieces of one stream are put together. */
static bool hear_client(struct bridge *b,
                        const struct buf *input,
                        size_t step,
                        struct buf *to_client,
                        struct buf *heard)
{
    struct kvs_view data;
    struct spdy kubelet = {.n_head = 0};
    struct spdy_event e;
    BUF(out);
    uint32_t last = 0;
    bool goes_on = true;

    for (size_t at = 0; at < input->len && goes_on; at += step) {
        size_t len = input->len - at < step ? input->len - at : step;

        goes_on = bridge_from_client(b, view_make(input->data + at, len), to_client, &out);
    }
    data = buf_view(&out);
    while (spdy_next(&kubelet, &data, &e) == SPDY_DATA) {
        if (e.stream != last || e.ends) {
            buf_printf(heard, "%u%s", e.stream, e.ends ? "." : ":");
        }
        last = e.stream;
        buf_append_view(heard, e.data);
    }
    return goes_on;
}

TEST(test_client_speaks)
{
    char many[300];
    BUF(input);

    memset(many, 'x', sizeof many);
    many[0] = BRIDGE_STDIN;
    put_frame(&input, 0x82, "\0abc", 4);
    put_frame(&input, 0x89, "ping", 4);
    put_frame(&input, 0x02, "\0d", 2); /* a message in three frames, with a ping between */
    put_frame(&input, 0x00, "e", 1);
    put_frame(&input, 0x89, "", 0);
    put_frame(&input, 0x80, "f", 1);
    put_frame(&input, 0x82, "\4{}", 3);
    put_frame(&input, 0x82, "\1no", 3); /* nobody writes to stdout from there */
    put_frame(&input, 0x82, "\11no", 3);
    put_frame(&input, 0x82, "", 0);
    put_frame(&input, 0x82, many, sizeof many);
    put_frame(&input, 0x82, "\377\0", 2);
    put_frame(&input, 0x82, "\0late", 5);
    put_frame(&input, 0x88, "", 0);
    for (size_t step = 1; step <= input.len; step++) {
        struct bridge *b = bridge_new(ALL);
        BUF(to_client);
        BUF(heard);

        assert_false(hear_client(b, &input, step, &to_client, &heard));
        assert_int_equal(heard.len, 2 + 6 + 2 + 2 + 2 + 299 + 2);
        assert_memory_equal(heard.data, "1:abcdef9:{}1:xxx", 17);
        assert_memory_equal(heard.data + heard.len - 3, "x1.", 3);
        assert_int_equal(to_client.len, 6 + 2 + 4);
        assert_memory_equal(to_client.data, "\x8a\4ping\x8a\0\x88\2\3\xe8", 12);
        bridge_free(b);
    }
}

TEST(test_kubelet_speaks)
{
    static const char expected[] = "\x82\4\1out\x82\4\2err\x82\3\3{}\x88\2\3\xe8";
    struct spdy kubelet = {.n_head = 0};
    BUF(input);

    buf_append(&input, "\x80\3\0\4\0\0\0\4\0\0\0\0", 12); /* settings: none */
    spdy_put_open(&kubelet, &input, 2, "refused", NULL);
    spdy_put_data(&input, 3, view_str("out"), false);
    spdy_put_ping(&input, 2);
    spdy_put_data(&input, 5, view_str("err"), true);
    spdy_put_data(&input, 5, view_str("late"), true);
    spdy_put_data(&input, 99, view_str("nobody's"), true);
    spdy_put_data(&input, 7, view_str("{}"), true);
    spdy_put_reset(&input, 3);
    for (size_t step = input.len; step > 0; step--) {
        struct bridge *b = bridge_new(ALL);
        BUF(to_client);
        BUF(to_server);
        bool goes_on = true;

        for (size_t at = 0; at < input.len && goes_on; at += step) {
            size_t len = input.len - at < step ? input.len - at : step;

            goes_on =
                bridge_from_server(b, view_make(input.data + at, len), &to_client, &to_server);
        }
        assert_false(goes_on);
        assert_int_equal(to_server.len, 16 + 12); /* the stream's refusal, the ping */
        if (step == input.len) {
            assert_int_equal(to_client.len, sizeof expected - 1);
            assert_memory_equal(to_client.data, expected, sizeof expected - 1);
        }
        assert_memory_equal(to_client.data + to_client.len - 4, "\x88\2\3\xe8", 4);
        bridge_free(b);
    }
}

TEST(test_connection_ends_without_status)
{
    for (int has_status = 0; has_status <= 1; has_status++) {
        struct bridge *b = bridge_new(ALL);
        BUF(input);
        BUF(to_client);
        BUF(to_server);

        spdy_put_data(&input, has_status ? 7 : 3, view_str("{}"), false);
        assert_true(bridge_from_server(b, buf_view(&input), &to_client, &to_server));
        buf_clear(&to_client);
        bridge_end(b, &to_client);
        if (has_status) {
            assert_int_equal(to_client.len, 4);
        } else {
            assert_int_equal(to_client.data[1], to_client.len - 2 - 4);
            assert_int_equal(to_client.data[2], BRIDGE_ERROR);
            assert_non_null(memmem(to_client.data, to_client.len, "\"Failure\"", 9));
        }
        assert_memory_equal(to_client.data + to_client.len - 4, "\x88\2\3\xe8", 4);
        bridge_free(b);
    }
}

TEST(test_bad_frames)
{
    static const struct {
        const char *bytes;
        size_t len;
    } cases[] = {
        {"\x82\1x", 3},          /* not masked */
        {"\xc2\x81", 2},         /* an extension that nobody agreed on */
        {"\x80\x80\0\0\0\0", 6}, /* goes on with no message */
        {"\x09\x80\0\0\0\0", 6}, /* a ping in parts */
        {"\x89\xfe\0\x7e", 4},   /* a long one */
        {"\x83\x80\0\0\0\0", 6}, /* no such opcode */
        {"\x82\xff\xff\0\0\0\0\0\0\0\0\0\0\0", 14},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct bridge *b = bridge_new(0);
        BUF(to_client);
        BUF(to_server);

        assert_false(
            bridge_from_client(b, view_make(cases[i].bytes, cases[i].len), &to_client, &to_server));
        assert_int_equal(to_server.len, 0);
        assert_int_equal(to_client.len, 4);
        assert_memory_equal(to_client.data, "\x88\2\3\xea", 4);
        bridge_free(b);
    }
}

TEST(test_tunnel)
{
    struct bridge *b = bridge_new(0);
    BUF(to_client);
    BUF(to_server);
    BUF(input);

    bridge_begin(b, &to_client, &to_server);
    assert_int_equal(to_server.len, 0);
    put_frame(&input, 0x82, "\0ab", 3);
    put_frame(&input, 0x82, "c", 1);
    assert_true(bridge_from_client(b, buf_view(&input), &to_client, &to_server));
    assert_int_equal(to_server.len, 4);
    assert_memory_equal(to_server.data, "\0abc", 4);
    assert_true(bridge_from_server(b, view_str("back"), &to_client, &to_server));
    bridge_end(b, &to_client);
    assert_int_equal(to_client.len, 10);
    assert_memory_equal(to_client.data, "\x82\4back\x88\2\3\xe8", 10);
    bridge_free(b);
}

/* An answer for who only reads. */
TEST(test_reader)
{
    static const struct {
        bool base64;
        const char *expected;
    } cases[] = {{false, "\x82|\x82\4back|\x88\2\3\xe8"},
                 {true, "\x81|\x81\10YmFjaw==|\x88\2\3\xe8"}};

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct bridge *b = bridge_new_reader(cases[i].base64);
        BUF(to_client);
        BUF(to_server);
        BUF(input);

        bridge_begin(b, &to_client, &to_server);
        assert_int_equal(to_client.len, 2);
        to_client.data[1] = '|'; /* in place of the length 0, which would end the text */
        put_frame(&input, 0x82, "nobody hears", 12);
        assert_true(bridge_from_client(b, buf_view(&input), &to_client, &to_server));
        assert_true(bridge_from_server(b, view_str("back"), &to_client, &to_server));
        buf_append_str(&to_client, "|");
        bridge_end(b, &to_client);
        buf_append_u8(&to_client, 0);
        assert_string_equal((const char *)to_client.data, cases[i].expected);
        assert_int_equal(to_server.len, 0);
        bridge_free(b);
    }
}

/* The example of RFC 6455, 1.3. */
TEST(test_accept)
{
    char accept[WEBSOCKET_ACCEPT_SIZE];

    websocket_accept(view_str("dGhlIHNhbXBsZSBub25jZQ=="), accept);
    assert_string_equal(accept, "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
}
