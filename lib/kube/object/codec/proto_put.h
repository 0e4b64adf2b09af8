/* What the encoders of trees and of text share. Protobuf is written forwards: a nested message's
 * length is left open as one byte, and what it holds moves up if the length takes more. */
#ifndef KUBE_PROTO_PUT_H
#define KUBE_PROTO_PUT_H

#include "base/short_view.h"
#include "kube/object/codec/proto_int.h"

enum { PUT_HEAD_MAX = 16 }; /* a tag and a number */

/* One value under `number`, zero if it is NULL or null. */
KVS_MUST_USE int kube_proto_encode_value(struct buf *to,
                                         const struct kube_field *f,
                                         unsigned number,
                                         yyjson_mut_val *value,
                                         unsigned depth);

/* True if Go has nil for an absent value, of which nothing is written. */
static inline bool kube_proto_can_be_nil(const struct kube_field *f)
{
    return (f->flags & KUBE_FIELD_POINTER) != 0 || f->shape != KUBE_SHAPE_ONE ||
           f->type == KUBE_TYPE_BYTES ||
           (f->type == KUBE_TYPE_MESSAGE &&
            (kube_field_message(f)->flags & KUBE_MESSAGE_IS_LIST) != 0);
}

static inline bool put_room(struct buf *to, size_t more)
{
    return buf_has_room(to, more + 1) || buf_reserve(to, more) != NULL;
}

static inline void put_head(struct buf *to, uint64_t tag, uint64_t value)
{
    if (put_room(to, PUT_HEAD_MAX)) {
        uint8_t *at = to->data + to->len;

        to->len += (size_t)(pb_put_varint(pb_put_varint(at, tag), value) - at);
    }
}

static inline void put_encoded(struct buf *to, struct kvs_view bytes)
{
    if (bytes.len > 0 && put_room(to, bytes.len)) {
        (void)short_copy((char *)to->data + to->len, bytes);
        to->len += bytes.len;
    }
}

static inline void put_bytes(struct buf *to, unsigned number, struct kvs_view bytes)
{
    put_head(to, pb_tag(number, PB_WIRE_LEN), bytes.len);
    put_encoded(to, bytes);
}

/* Begins a nested message; the result goes to close_nested. */
static inline size_t open_nested(struct buf *to, unsigned number)
{
    put_head(to, pb_tag(number, PB_WIRE_LEN), 0);
    return to->len;
}

static inline void close_nested(struct buf *to, size_t begin)
{
    size_t len = to->len - begin;
    size_t more = len < 0x80 ? 0 : pb_varint_size(len) - 1;

    if (more > 0 && put_room(to, more)) {
        memmove(to->data + begin + more, to->data + begin, len);
        to->len += more;
    }
    if (!to->failed) {
        (void)pb_put_varint(to->data + begin - 1, len);
    }
}

#endif
