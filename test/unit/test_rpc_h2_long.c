/* URLs and headers that are longer than nghttp2 takes them, coded as clients do. */
#include "rpc_fixture.h"
#include "test_base.h"

#include <nghttp2/nghttp2.h>

enum { LONG = 300000 };

static struct fixture fx;
static char *wanted; /* the path of each request */
static unsigned n_right;
static unsigned n_wrong;

static void handle(void *ctx, struct rpc_call *c)
{
    struct kvs_view value;
    bool ok = view_equal_str(rpc_call_path(c), wanted) && rpc_call_header(c, "x-same", &value) &&
              view_equal_str(value, "again") && rpc_call_header(c, "x-last", &value) &&
              view_equal_str(value, "last");

    (void)ctx;
    *(ok ? &n_right : &n_wrong) += 1;
    rpc_http_reply(c, 204, NULL, NULL, 0, (struct kvs_blob){NULL, 0});
}

static int setup(void **state)
{
    (void)state;
    n_right = 0;
    n_wrong = 0;
    fixture_init(&fx, NULL, NULL);
    rpc_http(fx.server, handle, NULL);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    fixture_fini(&fx);
    return 0;
}

static nghttp2_nv field(const char *name, const char *value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name, (uint8_t *)(uintptr_t)value, strlen(name),
                        strlen(value), NGHTTP2_NV_FLAG_NONE};
}

/* A path of `len` bytes with all kinds of characters in it. */
static void want(size_t len)
{
    static const char some[] = "abcdefghijklmnopqrstuvwxyz0123456789%2C-._~%28ABCXYZ";

    wanted = realloc(wanted, len + 1);
    assert_non_null(wanted);
    for (size_t i = 0; i < len; i++) {
        wanted[i] = i == 0 ? '/' : some[(i * 7 + i / 50) % (sizeof some - 1)];
    }
    wanted[len] = '\0';
}

/* The request's headers, in as many frames as they take. */
static void request(nghttp2_hd_deflater *deflater, uint32_t stream_id, struct buf *to)
{
    const nghttp2_nv fields[] = {field(":method", "GET"), field(":scheme", "https"),
                                 field("x-same", "again"), field(":path", wanted),
                                 field("x-last", "last")};
    /* Pseudo-headers come first. */
    const nghttp2_nv sorted[] = {fields[0], fields[1], fields[3], fields[2], fields[4]};
    size_t room = nghttp2_hd_deflate_bound(deflater, sorted, 5);
    uint8_t *block = malloc(room);
    ssize_t len = nghttp2_hd_deflate_hd(deflater, block, room, sorted, 5);
    size_t at = 0;

    assert_true(len > 0);
    do {
        size_t n = (size_t)len - at < 16384 ? (size_t)len - at : 16384;
        uint8_t head[9];

        store_be32(head, (uint32_t)n << 8);
        head[3] = at == 0 ? FRAME_HEADERS : FRAME_CONTINUATION;
        head[4] = (uint8_t)((at == 0 ? END_STREAM : 0) | (at + n == (size_t)len ? END_HEADERS : 0));
        store_be32(head + 5, stream_id);
        buf_append(to, head, sizeof head);
        buf_append(to, block + at, n);
        at += n;
    } while (at < (size_t)len);
    free(block);
}

/* Short and long ones in turn, so that each finds the table as the ones before have left it. */
TEST_WITH(long_paths_arrive, setup, teardown)
{
    static const size_t lengths[] = {10, LONG, 20, 9000, 70000, 30, LONG};
    nghttp2_hd_deflater *deflater;
    struct raw raw;

    assert_int_equal(nghttp2_hd_deflate_new(&deflater, 4096), 0);
    raw_open(&fx, &raw);
    raw_preface(&raw);
    for (uint32_t i = 0; i < ARRAY_LEN(lengths); i++) {
        BUF(b);

        want(lengths[i]);
        request(deflater, 2 * i + 1, &b);
        for (size_t at = 0; at < b.len;) { /* cut anywhere */
            size_t n = 1 + (at * 31 + i) % 5000;

            n = n < b.len - at ? n : b.len - at;
            raw_send(&raw, b.data + at, n);
            (void)loop_turn(fx.loop, false);
            at += n;
        }
        fixture_wait(&fx, n_right + n_wrong == i + 1 || raw.closed);
        assert_int_equal(n_right, i + 1);
    }
    nghttp2_hd_deflate_del(deflater);
    raw_close(&fx, &raw);
    free(wanted);
    wanted = NULL;
}

/* Above the limit it is an answer, and the connection goes on. */
TEST_WITH(too_long_is_an_answer, setup, teardown)
{
    nghttp2_hd_deflater *deflater;
    struct raw raw;
    BUF(b);

    assert_int_equal(nghttp2_hd_deflate_new(&deflater, 4096), 0);
    raw_open(&fx, &raw);
    raw_preface(&raw);
    want(1100000);
    request(deflater, 1, &b);
    raw_send(&raw, b.data, b.len);
    fixture_wait(&fx, raw_has(&raw, "URL and headers may have 1048576 bytes") || raw.closed);
    assert_false(raw.closed);
    buf_clear(&b);
    want(10);
    request(deflater, 3, &b);
    raw_send(&raw, b.data, b.len);
    fixture_wait(&fx, n_right == 1 || raw.closed);
    assert_int_equal(n_right, 1);
    nghttp2_hd_deflate_del(deflater);
    raw_close(&fx, &raw);
    free(wanted);
    wanted = NULL;
}

TEST_WITH(padding_and_priority_are_skipped, setup, teardown)
{
    /* The padding's length, the priority, GET https /, and the padding. */
    uint8_t first[] = {2, 0, 0, 0, 0, 15, 0x82, 0x87, 0x84, 0, 0};
    static const char rest[] = "\0\6x-same\5again\0\6x-last\4last";
    const uint8_t flags = END_STREAM | NGHTTP2_FLAG_PADDED | NGHTTP2_FLAG_PRIORITY;
    struct raw raw;

    want(1);
    raw_open(&fx, &raw);
    raw_preface(&raw);
    raw_frame(&raw, FRAME_HEADERS, flags, 1, first, sizeof first);
    raw_frame(&raw, FRAME_CONTINUATION, END_HEADERS, 1, rest, sizeof rest - 1);
    fixture_wait(&fx, n_right + n_wrong == 1 || raw.closed);
    assert_int_equal(n_right, 1);
    first[0] = 6;
    raw_frame(&raw, FRAME_HEADERS, flags, 3, first, sizeof first);
    raw_expect_goaway(&fx, &raw, NGHTTP2_ENHANCE_YOUR_CALM, "malformed padding");
    raw_close(&fx, &raw);
    free(wanted);
    wanted = NULL;
}

/* What is no header block ends the connection, with a reason. */
TEST_WITH(damage_is_told, setup, teardown)
{
    static const uint8_t endless[] = {0x00, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff};
    struct raw raw;

    raw_open(&fx, &raw);
    raw_preface(&raw);
    raw_frame(&raw, FRAME_HEADERS, END_STREAM, 1, endless, sizeof endless);
    raw_frame(&raw, FRAME_CONTINUATION, END_HEADERS, 1, NULL, 0);
    raw_expect_goaway(&fx, &raw, NGHTTP2_ENHANCE_YOUR_CALM, "malformed header block");
    raw_close(&fx, &raw);
    raw_open(&fx, &raw);
    raw_preface(&raw);
    raw_frame(&raw, FRAME_HEADERS, END_STREAM, 1, endless, 1);
    raw_frame(&raw, FRAME_PING, 0, 0, "12345678", 8);
    raw_expect_goaway(&fx, &raw, NGHTTP2_ENHANCE_YOUR_CALM, "incomplete header block");
    raw_close(&fx, &raw);
}
