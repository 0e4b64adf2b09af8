/* The server's own decoder of long header fields, against nghttp2's. The input is a list of steps
 * that make header blocks and frames. A server session behind h2_long must tell the same fields as
 * nghttp2's decoder does for the original blocks, however the bytes are divided. */
#include <nghttp2/nghttp2.h>
#include <stdlib.h>

#include "base/bytes.h"
#include "input.h"
#include "rpc/h2_long.h"

enum { FRAME_MAX = 16384, BLOCK_MAX = 160 << 10, LONG_BYTES = 8192, NGHTTP2_FIELD_MAX = 65536 };
enum { END_HEADERS = 4, PADDED = 8, PRIORITY = 32, WIRE_MAX = 256 << 10 };
enum step { STEP_BYTES, STEP_PLAIN, STEP_CODED, STEP_SEND, STEP_RAW, STEP_COUNT };

struct client {
    nghttp2_hd_inflater *inflater;
    struct buf block;
    struct buf wire;
    struct buf fields; /* that the server must tell */
    uint32_t stream_id;
    bool is_invalid; /* nghttp2 has refused a block after `fields` */
    bool is_open;    /* the server may do anything after `fields` */
    bool may_refuse; /* a block is beyond a limit of h2_long */
};

struct server {
    struct h2_long longs;
    struct buf fields;
    size_t n_complete; /* bytes of `fields` that belong to complete blocks */
};

static void note_field(struct buf *to, struct kvs_view name, struct kvs_view value)
{
    buf_printf(to, "%zu %zu ", name.len, value.len);
    buf_append_view(to, name);
    buf_append_view(to, value);
}

/* --- the client ------------------------------------------------------------------------------- */

static void put_number(struct buf *to, uint8_t first, size_t number)
{
    if (number < 127) {
        buf_append_u8(to, (uint8_t)(first | number));
        return;
    }
    buf_append_u8(to, first | 127);
    for (number -= 127; number >= 128; number >>= 7) {
        buf_append_u8(to, (uint8_t)(number | 128));
    }
    buf_append_u8(to, (uint8_t)number);
}

/* A string: a pattern that is repeated to a length, and a last byte, which may be the padding. */
static void put_string(struct buf *to, struct kvs_view *input, bool is_coded)
{
    size_t len = (size_t)take_byte(input) << 8;
    struct kvs_view pattern;
    uint8_t *at;

    len = (len + take_byte(input)) * (len >= 0xf000 ? 2 : 1);
    pattern = take_bytes(input, take_byte(input) % 32);
    pattern = pattern.len > 0 ? pattern : view_str("a");
    put_number(to, is_coded ? 128 : 0, len);
    at = buf_reserve(to, len + pattern.len);
    kvs_assert(at != NULL);
    memcpy(at, pattern.data, pattern.len);
    for (size_t n = pattern.len; n < len; n *= 2) {
        memcpy(at + n, at, n < len - n ? n : len - n);
    }
    at[len > 0 ? len - 1 : 0] |= take_byte(input);
    to->len += len;
}

static void expect_block(struct client *c)
{
    struct kvs_view rest = buf_view(&c->block);
    size_t before = c->fields.len;
    unsigned n_long = 0;
    int flags = 0;

    while ((flags & NGHTTP2_HD_INFLATE_FINAL) == 0) {
        nghttp2_nv field;
        ssize_t n = nghttp2_hd_inflate_hd2(c->inflater, &field, &flags, rest.data, rest.len, 1);

        if (n < 0) {
            /* Only h2_long takes a value that is too long for nghttp2. */
            c->is_open = c->block.len > NGHTTP2_FIELD_MAX;
            c->is_invalid = true;
            c->fields.len = before;
            return;
        }
        /* h2_long takes numbers of five bytes at most, also if the rest are zeros. */
        for (size_t i = 0, run = 0; i < (size_t)n && i < 300; i++) {
            run = ((const uint8_t *)rest.data)[i] >= 0x80 ? run + 1 : 0;
            c->may_refuse |=
                run >= 4 && i + 1 < (size_t)n && ((const uint8_t *)rest.data)[i + 1] == 0;
        }
        rest = view_skip(rest, (size_t)n);
        n_long += n >= LONG_BYTES;
        if ((flags & NGHTTP2_HD_INFLATE_EMIT) != 0) {
            note_field(&c->fields, view_make(field.name, field.namelen),
                       view_make(field.value, field.valuelen));
        }
        if (c->fields.len > 4 * WIRE_MAX) {
            c->is_open = true;
            c->fields.len = before;
            return;
        }
    }
    kvs_assert(nghttp2_hd_inflate_end_headers(c->inflater) == 0);
    c->may_refuse |= n_long > H2_LONG_FIELDS;
}

static void put_frame(struct client *c, uint8_t type, uint8_t flags, struct kvs_view payload)
{
    uint8_t head[H2_FRAME_HEAD];

    store_be32(head, (uint32_t)payload.len << 8 | type);
    head[4] = flags;
    store_be32(head + 5, type == NGHTTP2_SETTINGS ? 0 : c->stream_id);
    buf_append(&c->wire, head, sizeof head);
    buf_append_view(&c->wire, payload);
}

static void send_block(struct client *c, struct kvs_view *input)
{
    static const uint8_t zeros[256];
    uint8_t flags = take_byte(input) & (1 | PADDED | PRIORITY);
    uint8_t padding = take_byte(input);
    size_t first = take_byte(input);
    struct kvs_view rest = buf_view(&c->block);
    BUF(payload);

    if (!c->is_invalid && !c->is_open) {
        expect_block(c);
    }
    c->stream_id += c->stream_id == 0 ? 1 : 2;
    buf_append(&payload, &padding, (flags & PADDED) != 0 ? 1 : 0);
    buf_append(&payload, zeros, (flags & PRIORITY) != 0 ? 5 : 0);
    buf_append_view(&payload, take_bytes(&rest, first < 128 ? first : first * 63));
    buf_append(&payload, zeros, (flags & PADDED) != 0 ? padding : 0);
    /* nghttp2 takes eight CONTINUATION frames after a HEADERS frame. */
    c->may_refuse |= c->block.len + payload.len > BLOCK_MAX || c->block.len > 8 * FRAME_MAX;
    put_frame(c, NGHTTP2_HEADERS, flags | (rest.len == 0 ? END_HEADERS : 0), buf_view(&payload));
    while (rest.len > 0) {
        const struct kvs_view part = take_bytes(&rest, FRAME_MAX);

        put_frame(c, NGHTTP2_CONTINUATION, rest.len == 0 ? END_HEADERS : 0, part);
    }
    buf_clear(&c->block);
}

static void client_run(struct client *c, struct kvs_view input)
{
    buf_append_str(&c->wire, NGHTTP2_CLIENT_MAGIC);
    put_frame(c, NGHTTP2_SETTINGS, 0, view_str(""));
    while (input.len > 0 && c->wire.len + c->block.len < WIRE_MAX && c->stream_id < 100) {
        enum step step = take_byte(&input) % STEP_COUNT;

        if (step == STEP_BYTES) {
            buf_append_view(&c->block, take_bytes(&input, take_byte(&input)));
        } else if (step == STEP_SEND) {
            send_block(c, &input);
        } else if (step == STEP_RAW) {
            buf_append_view(&c->wire, input);
            c->is_open = c->is_open || !c->is_invalid;
            return;
        } else {
            put_string(&c->block, &input, step == STEP_CODED);
        }
    }
}

/* --- the server ------------------------------------------------------------------------------- */

static int on_header(nghttp2_session *session,
                     const nghttp2_frame *frame,
                     const uint8_t *name,
                     size_t name_len,
                     const uint8_t *value,
                     size_t value_len,
                     uint8_t flags,
                     void *ctx)
{
    struct server *s = ctx;

    (void)session;
    (void)frame;
    (void)flags;
    note_field(&s->fields, view_make(name, name_len),
               h2_long_value(&s->longs, view_make(value, value_len)));
    return s->fields.len > 8 * WIRE_MAX ? NGHTTP2_ERR_CALLBACK_FAILURE : 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *ctx)
{
    struct server *s = ctx;

    (void)session;
    s->n_complete = frame->hd.type == NGHTTP2_HEADERS ? s->fields.len : s->n_complete;
    return 0;
}

static bool feed(struct server *s, nghttp2_session *session, struct kvs_view bytes)
{
    uint8_t *copy = malloc(bytes.len); /* so that a view that is kept too long is seen */
    struct kvs_view data = view_make(copy, bytes.len);
    const char *error = NULL;
    struct kvs_view piece;
    bool ok = true;

    kvs_assert(copy != NULL);
    memcpy(copy, bytes.data, bytes.len);
    while (ok && h2_long_next(&s->longs, &data, &piece, &error)) {
        ok = nghttp2_session_mem_recv(session, piece.data, piece.len) >= 0;
    }
    kvs_assert(!ok || error != NULL || data.len == 0);
    kvs_assert(s->longs.is_used || s->longs.block.len <= BLOCK_MAX);
    free(copy);
    return ok && error == NULL;
}

static void server_run(struct server *s, struct kvs_view wire, size_t piece)
{
    nghttp2_session_callbacks *callbacks;
    nghttp2_session *session;
    nghttp2_option *option;

    kvs_assert(nghttp2_session_callbacks_new(&callbacks) == 0 && nghttp2_option_new(&option) == 0);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_option_set_no_http_messaging(option, 1);
    kvs_assert(nghttp2_session_server_new2(&session, callbacks, s, option) == 0);
    h2_long_init(&s->longs, NGHTTP2_CLIENT_MAGIC_LEN, BLOCK_MAX);
    while (wire.len > 0 && feed(s, session, take_bytes(&wire, piece))) {
    }
    s->fields.len = s->n_complete;
    h2_long_fini(&s->longs);
    nghttp2_session_del(session);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kvs_view input = view_make(data, size);
    size_t piece = take_byte(&input);
    struct client c = {0};
    struct server s = {0};
    struct kvs_view expected;
    struct kvs_view told;

    kvs_assert(nghttp2_hd_inflate_new(&c.inflater) == 0);
    client_run(&c, input);
    server_run(&s, buf_view(&c.wire), piece == 0 ? SIZE_MAX : piece + c.wire.len / 256);
    expected = buf_view(&c.fields);
    told = buf_view(&s.fields);
    kvs_assert(view_equal(told, expected) || (c.is_open && view_has_prefix(told, expected)) ||
               (c.may_refuse && view_has_prefix(expected, told)));
    nghttp2_hd_inflate_del(c.inflater);
    buf_fini(&c.block);
    buf_fini(&c.wire);
    buf_fini(&c.fields);
    buf_fini(&s.fields);
    return 0;
}
