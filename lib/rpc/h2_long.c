#include "rpc/h2_long.h"

#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/view.h"

enum {
    TYPE_HEADERS = 1,
    TYPE_CONTINUATION = 9,
    FLAG_END_STREAM = 1,
    FLAG_END_HEADERS = 4,
    FLAG_PADDED = 8,
    FLAG_PRIORITY = 32,
    FRAME_MAX = 16384,  /* we ask for no larger ones */
    LONG_BYTES = 8192,  /* of a value, encoded: from here on it is kept here */
    TABLE_BYTES = 4096, /* of the dynamic table (RFC 7541, 4.2): larger fields empty it */
    CODE_MAX = 30,
};

/* --- Huffman's code --------------------------------------------------------------------------- */

/* Bits of each byte's code (RFC 7541, appendix B). Codes of one length follow each other in the
 * order of the bytes, so that the lengths say all. */
static const uint8_t code_bits[256] = {
    13, 23, 28, 28, 28, 28, 28, 28, 28, 24, 30, 28, 28, 30, 28, 28, 28, 28, 28, 28, 28, 28, 30, 28,
    28, 28, 28, 28, 28, 28, 28, 28, 6,  10, 10, 12, 13, 6,  8,  11, 10, 10, 8,  11, 8,  6,  6,  6,
    5,  5,  5,  6,  6,  6,  6,  6,  6,  6,  7,  8,  15, 6,  12, 10, 13, 6,  7,  7,  7,  7,  7,  7,
    7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  7,  8,  7,  8,  13, 19, 13, 14, 6,
    15, 5,  6,  5,  6,  5,  6,  6,  6,  5,  7,  7,  6,  6,  6,  5,  6,  7,  6,  5,  5,  6,  7,  7,
    7,  7,  7,  15, 11, 14, 13, 28, 20, 22, 20, 20, 22, 22, 22, 23, 22, 23, 23, 23, 23, 23, 24, 23,
    24, 24, 22, 23, 24, 23, 23, 23, 23, 21, 22, 23, 22, 23, 23, 24, 22, 21, 20, 22, 22, 23, 23, 21,
    23, 22, 22, 24, 21, 22, 23, 23, 21, 21, 22, 21, 23, 22, 23, 23, 20, 22, 22, 22, 23, 22, 22, 23,
    26, 26, 20, 19, 22, 23, 22, 25, 26, 26, 26, 27, 27, 26, 24, 25, 19, 21, 26, 27, 27, 26, 27, 24,
    21, 21, 26, 26, 28, 27, 27, 27, 20, 24, 20, 21, 22, 21, 21, 23, 22, 22, 25, 25, 24, 24, 26, 23,
    26, 27, 26, 26, 27, 27, 27, 27, 27, 28, 27, 27, 27, 27, 27, 26,
};

struct code {
    uint32_t first[CODE_MAX + 1]; /* of each length */
    unsigned n[CODE_MAX + 1];
    unsigned at[CODE_MAX + 1]; /* its byte, in `bytes` */
    uint8_t bytes[256];
};

static void code_init(struct code *c)
{
    uint32_t next = 0;
    unsigned at = 0;

    memset(c, 0, sizeof *c);
    for (unsigned bits = 1; bits <= CODE_MAX; bits++) {
        next <<= 1;
        c->first[bits] = next;
        c->at[bits] = at;
        for (unsigned byte = 0; byte < 256; byte++) {
            if (code_bits[byte] == bits) {
                c->bytes[at++] = (uint8_t)byte;
                c->n[bits]++;
            }
        }
        next += c->n[bits];
    }
}

/* Appends the text; false if it is none. What is left at the end are ones, fewer than eight. */
static bool code_decode(struct kvs_view text, struct buf *to)
{
    const uint8_t *from = text.data;
    struct code c;
    uint32_t code = 0;
    unsigned bits = 0;

    code_init(&c);
    for (size_t i = 0; i < text.len * 8; i++) {
        code = code << 1 | ((unsigned)from[i / 8] >> (7 - i % 8) & 1u);
        bits++;
        if (bits > CODE_MAX) {
            return false;
        }
        if (code - c.first[bits] < c.n[bits]) {
            buf_append_u8(to, c.bytes[c.at[bits] + code - c.first[bits]]);
            code = 0;
            bits = 0;
        }
    }
    return bits < 8 && code == (1u << bits) - 1;
}

/* --- fields of a block (RFC 7541, 6) ---------------------------------------------------------- */

struct field_reader {
    const uint8_t *at;
    const uint8_t *end;
};

/* A number with a prefix of `bits`. */
static bool read_number(struct field_reader *r, unsigned bits, uint32_t *ret_number)
{
    uint32_t most = (1u << bits) - 1;
    uint32_t number;

    if (r->at == r->end) {
        return false;
    }
    number = *r->at++ & most;
    for (unsigned shift = 0; number >= most; shift += 7) {
        if (r->at == r->end || shift > 21) {
            return false;
        }
        number += (uint32_t)(*r->at & 0x7f) << shift;
        if ((*r->at++ & 0x80) == 0) {
            break;
        }
    }
    *ret_number = number;
    return true;
}

static bool read_string(struct field_reader *r, struct kvs_view *ret_text, bool *ret_is_coded)
{
    uint32_t len;

    *ret_is_coded = r->at < r->end && (*r->at & 0x80) != 0;
    if (!read_number(r, 7, &len) || len > (size_t)(r->end - r->at)) {
        return false;
    }
    *ret_text = view_make(r->at, len);
    r->at += len;
    return true;
}

/* What nghttp2 gets for a value that is kept here. It empties the table as the value would. */
static void write_place(struct buf *to, bool is_indexed)
{
    static const uint8_t empty[] = {0};
    static const uint8_t full[] = {0x7f, 0x81, 0x1f}; /* TABLE_BYTES, as a number */
    uint8_t *at;

    if (!is_indexed) {
        buf_append(to, empty, sizeof empty);
        return;
    }
    buf_append(to, full, sizeof full);
    at = buf_reserve(to, TABLE_BYTES);
    if (at != NULL) {
        memset(at, 'x', TABLE_BYTES);
        to->len += TABLE_BYTES;
    }
}

static bool long_keep(struct h2_long *l, unsigned number, struct kvs_view value, bool is_coded)
{
    struct h2_long_field *f;

    if (l->n_fields == H2_LONG_FIELDS) {
        return false;
    }
    f = &l->fields[l->n_fields++];
    *f = (struct h2_long_field){.number = number, .at = l->values.len};
    if (is_coded && !code_decode(value, &l->values)) {
        return false;
    }
    if (!is_coded) {
        buf_append_view(&l->values, value);
    }
    f->len = l->values.len - f->at;
    return true;
}

/* One field, or a change of the table's size, from the block to `to`. */
static bool long_field(struct h2_long *l, struct field_reader *r, unsigned *number, struct buf *to)
{
    const uint8_t *begin = r->at;
    uint8_t kind = *begin;
    bool is_indexed = (kind & 0xc0) == 0x40;
    struct kvs_view text;
    uint32_t index;
    bool is_coded;
    bool ok;

    if ((kind & 0x80) != 0 || (kind & 0xe0) == 0x20) {
        ok = read_number(r, (kind & 0x80) != 0 ? 7 : 5, &index);
        *number += (kind & 0x80) != 0;
        buf_append(to, begin, (size_t)(r->at - begin));
        return ok;
    }
    ++*number;
    ok = read_number(r, is_indexed ? 6 : 4, &index) &&
         (index != 0 || read_string(r, &text, &is_coded));
    buf_append(to, begin, (size_t)(r->at - begin));
    begin = r->at;
    ok = ok && read_string(r, &text, &is_coded);
    if (ok && text.len >= LONG_BYTES) {
        if (!long_keep(l, *number, text, is_coded)) {
            return false;
        }
        if (l->fields[l->n_fields - 1].len >= TABLE_BYTES) {
            write_place(to, is_indexed);
            return true;
        }
        /* Long codes of a short value. It may fit the table, so nghttp2 has to see it. */
        l->values.len = l->fields[--l->n_fields].at;
    }
    buf_append(to, begin, (size_t)(r->at - begin));
    return ok;
}

/* --- frames ----------------------------------------------------------------------------------- */

void h2_long_init(struct h2_long *l, size_t preface, size_t block_max)
{
    *l = (struct h2_long){.in_frame = preface > 0, .left = preface, .block_max = block_max};
}

void h2_long_fini(struct h2_long *l)
{
    buf_fini(&l->block);
    buf_fini(&l->values);
}

static void long_frame(struct buf *to, size_t len, uint8_t type, uint8_t flags, uint32_t stream_id)
{
    uint8_t head[H2_FRAME_HEAD];

    store_be32(head, (uint32_t)len << 8);
    head[3] = type;
    head[4] = flags;
    store_be32(head + 5, stream_id);
    buf_append(to, head, sizeof head);
}

/* The block in as many frames as it takes. */
static void long_write_frames(const struct h2_long *l, struct kvs_view fields, struct buf *to)
{
    const uint8_t *at = fields.data;
    uint8_t type = TYPE_HEADERS;
    uint8_t flags = l->flags & FLAG_END_STREAM;

    for (size_t left = fields.len; type == TYPE_HEADERS || left > 0;) {
        size_t n = left < FRAME_MAX ? left : FRAME_MAX;

        long_frame(to, n, type, (uint8_t)(flags | (n == left ? FLAG_END_HEADERS : 0)),
                   l->stream_id);
        buf_append(to, at, n);
        at += n;
        left -= n;
        type = TYPE_CONTINUATION;
        flags = 0;
    }
}

/* The block is whole: `l->block` becomes what nghttp2 gets of it. */
static bool long_finish(struct h2_long *l)
{
    struct field_reader r = {l->block.data, l->block.data + l->block.len};
    unsigned number = 0;
    BUF(fields);
    struct buf frames;
    bool ok = true;

    buf_init(&frames);
    while (ok && r.at < r.end) {
        ok = long_field(l, &r, &number, &fields);
    }
    if (ok) {
        long_write_frames(l, buf_view(&fields), &frames);
    }
    ok = ok && !fields.failed && !frames.failed && !l->values.failed && !l->block.failed;
    buf_fini(&l->block);
    l->block = frames;
    l->in_block = false;
    return ok;
}

/* Padding and priority are of the first frame alone, and mean nothing to us. */
static bool long_strip(struct h2_long *l)
{
    size_t front =
        ((l->flags & FLAG_PADDED) != 0 ? 1u : 0u) + ((l->flags & FLAG_PRIORITY) != 0 ? 5u : 0u);
    size_t padding;

    if (l->block.len < front) {
        return false;
    }
    padding = (l->flags & FLAG_PADDED) != 0 ? l->block.data[0] : 0;
    if (padding > l->block.len - front) {
        return false;
    }
    l->block.len -= padding;
    buf_consume(&l->block, front);
    l->flags &= (uint8_t) ~(FLAG_PADDED | FLAG_PRIORITY);
    return true;
}

/* A frame's head is complete. NULL, or what is wrong. */
static const char *long_begin_frame(struct h2_long *l)
{
    uint8_t type = l->head[3];
    uint8_t flags = l->head[4];
    uint32_t stream_id = load_be32(l->head + 5) & 0x7fffffff;

    l->left = load_be32(l->head) >> 8;
    l->is_last = (flags & FLAG_END_HEADERS) != 0;
    if (l->in_block) {
        return type != TYPE_CONTINUATION || stream_id != l->stream_id || l->left > FRAME_MAX
                   ? "incomplete header block"
                   : NULL;
    }
    if (type == TYPE_HEADERS && !l->is_last && l->left <= FRAME_MAX) {
        l->in_block = true;
        l->flags = flags;
        l->stream_id = stream_id;
        l->n_fields = 0;
        l->number = 0;
        buf_clear(&l->values);
    }
    return NULL;
}

/* Bytes of a frame that is collected. NULL, or what is wrong. */
static const char *long_collect(struct h2_long *l, const uint8_t *from, size_t n)
{
    if (l->block.len + n > l->block_max) {
        return "header block too large";
    }
    buf_append(&l->block, from, n);
    l->left -= n;
    if (l->left > 0) {
        return NULL;
    }
    if ((l->flags & (FLAG_PADDED | FLAG_PRIORITY)) != 0 && !long_strip(l)) {
        return "malformed padding";
    }
    return !l->is_last || long_finish(l) ? NULL : "malformed header block";
}

/* Most frames are none of ours: true if that begins here. */
static bool long_passes(const struct h2_long *l, const uint8_t *head)
{
    return !l->in_block && (head[3] != TYPE_HEADERS || (head[4] & FLAG_END_HEADERS) != 0 ||
                            load_be32(head) >> 8 > FRAME_MAX);
}

/* What was returned last has been used. */
static void long_drop_used(struct h2_long *l)
{
    if (l->is_used) {
        buf_fini(&l->block);
        buf_fini(&l->values);
        l->n_fields = 0;
        l->is_used = false;
    }
}

static size_t long_least(size_t a, size_t b)
{
    return a < b ? a : b;
}

bool h2_long_next(struct h2_long *l,
                  struct kvs_view *data,
                  struct kvs_view *ret_feed,
                  const char **ret_error)
{
    const uint8_t *begin = data->data; /* of what passes as it is */
    const uint8_t *at = begin;
    const uint8_t *end = begin + data->len;
    bool is_own = false;

    *ret_error = NULL;
    long_drop_used(l);
    while (*ret_error == NULL && !is_own && (at < end || (l->in_block && l->in_frame))) {
        size_t n = long_least(l->left, (size_t)(end - at));

        if (l->in_frame && !l->in_block) {
            at += n;
            l->left -= n;
            l->in_frame = l->left > 0;
        } else if (!l->in_frame && l->n_head == 0 && end - at >= H2_FRAME_HEAD &&
                   long_passes(l, at)) {
            l->left = load_be32(at) >> 8;
            l->in_frame = l->left > 0;
            at += H2_FRAME_HEAD;
        } else if (at > begin) {
            break; /* that goes first */
        } else if (l->in_frame) {
            if (n == 0 && l->left > 0) {
                break;
            }
            *ret_error = long_collect(l, at, n);
            at += n;
            begin = at;
            l->in_frame = l->left > 0;
            *ret_feed = buf_view(&l->block);
            is_own = !l->in_block;
            l->is_used = is_own;
        } else {
            n = long_least(H2_FRAME_HEAD - l->n_head, (size_t)(end - at));
            memcpy(l->head + l->n_head, at, n);
            l->n_head += (unsigned)n;
            at += n;
            begin = at;
            if (l->n_head == H2_FRAME_HEAD) {
                l->n_head = 0;
                *ret_error = long_begin_frame(l);
                l->in_frame = l->in_block || l->left > 0;
                *ret_feed = view_make(l->head, H2_FRAME_HEAD);
                is_own = !l->in_block;
            }
        }
    }
    *data = view_make(at, (size_t)(end - at));
    if (!is_own) {
        *ret_feed = view_make(begin, (size_t)(at - begin));
    }
    return *ret_error == NULL && ret_feed->len > 0;
}

struct kvs_view h2_long_value(struct h2_long *l, struct kvs_view value)
{
    l->number++;
    for (unsigned i = 0; i < l->n_fields; i++) {
        if (l->fields[i].number == l->number) {
            return view_make(l->values.data + l->fields[i].at, l->fields[i].len);
        }
    }
    return value;
}
