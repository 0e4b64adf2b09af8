#include "wire.h"

#include "base/alloc.h"
#include "base/bytes.h"
#include "base/pb_wire.h"
#include "base/view.h"

enum { VARINT_MAX = 10 };

int wire_read_frame(struct kvs_view in, struct wire_frame *ret_frame)
{
    const uint8_t *head = in.data;
    uint32_t len;

    if (in.len < WIRE_HEAD_BYTES) {
        return 0;
    }
    len = load_be32(head);
    if (len > WIRE_BODY_MAX) {
        return -1;
    }
    if (in.len - WIRE_HEAD_BYTES < len) {
        return 0;
    }
    *ret_frame = (struct wire_frame){
        .stream = load_be32(head + 4), .kind = head[8], .body = {head + WIRE_HEAD_BYTES, len}};
    return WIRE_HEAD_BYTES + (int)len;
}

void wire_put_frame(struct buf *to, const struct wire_frame *frame)
{
    uint8_t head[WIRE_HEAD_BYTES] = {[8] = frame->kind};

    store_be32(head, (uint32_t)frame->body.len);
    store_be32(head + 4, frame->stream);
    buf_append(to, head, sizeof head);
    buf_append_view(to, frame->body);
}

bool wire_read(struct kvs_view message, unsigned texts, struct wire_fields *ret)
{
    struct pb_reader r = pb_reader_make(message);
    bool ok = true;

    *ret = (struct wire_fields){0};
    while (ok && r.at < r.end) {
        uint32_t number;
        unsigned type;

        if (!pb_read_tag(&r, &number, &type)) {
            return false;
        }
        if (number < WIRE_FIELDS && type == PB_WIRE_VARINT) {
            ok = pb_read_varint(&r, &ret->number[number]);
        } else if (number < WIRE_FIELDS && type == PB_WIRE_LEN) {
            struct kvs_view *bytes = &ret->bytes[number];

            ok = pb_read_bytes(&r, bytes) &&
                 ((texts & WIRE_TEXT(number)) == 0 || memchr(bytes->data, 0, bytes->len) == NULL);
        } else {
            ok = pb_skip(&r, type);
        }
    }
    return ok;
}

bool wire_next(struct kvs_view *message, unsigned number, struct kvs_view *ret_value)
{
    struct pb_reader r = pb_reader_make(*message);
    uint32_t found;
    unsigned type;

    while (pb_read_tag(&r, &found, &type)) {
        if (found == number && type == PB_WIRE_LEN) {
            bool ok = pb_read_bytes(&r, ret_value);

            *message = view_make(r.at, (size_t)(r.end - r.at));
            return ok;
        }
        if (!pb_skip(&r, type)) {
            break;
        }
    }
    return false;
}

char *wire_text(struct kvs_view bytes)
{
    return kvs_strndup(bytes.len > 0 ? bytes.data : "", bytes.len);
}

static void put_head(struct buf *to, unsigned number, enum pb_wire_type type, uint64_t value)
{
    uint8_t head[2 * VARINT_MAX];
    const uint8_t *end = pb_put_varint(pb_put_varint(head, pb_tag(number, type)), value);

    buf_append(to, head, (size_t)(end - head));
}

void wire_put_number(struct buf *to, unsigned number, uint64_t value)
{
    if (value != 0) {
        put_head(to, number, PB_WIRE_VARINT, value);
    }
}

void wire_put_double(struct buf *to, unsigned number, double value)
{
    uint8_t tag[VARINT_MAX];
    uint64_t bits;

    memcpy(&bits, &value, sizeof bits);
    if (bits != 0) {
        buf_append(to, tag, (size_t)(pb_put_varint(tag, pb_tag(number, PB_WIRE_I64)) - tag));
        buf_append_le64(to, bits);
    }
}

void wire_put_bytes(struct buf *to, unsigned number, struct kvs_view bytes)
{
    if (bytes.len > 0) {
        put_head(to, number, PB_WIRE_LEN, bytes.len);
        buf_append_view(to, bytes);
    }
}

void wire_put_text(struct buf *to, unsigned number, const char *text)
{
    wire_put_bytes(to, number, view_str(text));
}

void wire_put_message(struct buf *to, unsigned number, struct buf *message)
{
    put_head(to, number, PB_WIRE_LEN, message->len);
    buf_append_view(to, buf_view(message));
    buf_clear(message);
}

void wire_put_time(struct buf *to, unsigned number, struct timespec time)
{
    BUF(message);

    if (time.tv_sec != 0) {
        wire_put_number(&message, 1, (uint64_t)time.tv_sec);
        wire_put_number(&message, 2, (uint64_t)time.tv_nsec);
        wire_put_message(to, number, &message);
    }
}

void wire_put_any(struct buf *to, unsigned number, const char *type, struct kvs_view value)
{
    BUF(message);

    wire_put_text(&message, 1, type);
    wire_put_bytes(&message, 2, value);
    wire_put_message(to, number, &message);
}
