/* The bytes are a hash table of offsets, then the entries, each with its text and its protobuf. */
#include "kube/object/codec/proto_memo.h"

#include "base/short_view.h"

enum {
    SLOT_BITS = 14,
    TABLE_BYTES = sizeof(uint32_t) << SLOT_BITS,
    HASHED_BYTES = 128,
    TEXT_MIN = 48,
    TEXT_MAX = 32 * 1024,
};

struct entry {
    const struct kube_field *field;
    uint32_t text_len;
    uint32_t proto_len;
};

void kube_proto_memo_fini(struct kube_proto_memo *memo)
{
    buf_fini(&memo->bytes);
}

/* Where a value ends is not known before it is read, so the hash may include what follows it. */
static uint32_t *slot_of(const struct kube_proto_memo *memo, struct kvs_view text)
{
    size_t len = text.len < HASHED_BYTES ? text.len : HASHED_BYTES;
    uint64_t hash = 0;

    for (size_t at = 0; at + sizeof hash <= len; at += sizeof hash) {
        hash = (hash << 7 | hash >> 57) + short_load(text.data, at, sizeof hash);
    }
    return (uint32_t *)(void *)memo->bytes.data +
           (hash * UINT64_C(0x9e3779b97f4a7c15) >> (64 - SLOT_BITS));
}

size_t kube_proto_memo_find(const struct kube_proto_memo *memo,
                            const struct kube_field *f,
                            struct kvs_view text,
                            struct buf *to)
{
    size_t at = memo->bytes.len == 0 ? 0 : *slot_of(memo, text);
    const uint8_t *known;
    struct entry e;

    if (at == 0) {
        return 0;
    }
    memcpy(&e, memo->bytes.data + at, sizeof e);
    known = memo->bytes.data + at + sizeof e;
    if (e.field != f || !view_has_prefix(text, view_make(known, e.text_len))) {
        return 0;
    }
    buf_append(to, known + e.text_len, e.proto_len);
    return e.text_len;
}

bool kube_proto_memo_add(struct kube_proto_memo *memo,
                         const struct kube_field *f,
                         struct kvs_view text,
                         size_t len,
                         struct kvs_view proto)
{
    const struct entry e = {f, (uint32_t)len, (uint32_t)proto.len};
    size_t size = sizeof e + len + proto.len;
    struct buf *b = &memo->bytes;

    if (len < TEXT_MIN || len > TEXT_MAX) {
        return false;
    }
    if (b->len + size > KUBE_PROTO_MEMO_BYTES) {
        b->len = 0;
    }
    if (buf_reserve(b, b->len == 0 ? TABLE_BYTES + size : size) == NULL) {
        return false;
    }
    if (b->len == 0) {
        memset(b->data, 0, TABLE_BYTES);
        b->len = TABLE_BYTES;
    }
    *slot_of(memo, text) = (uint32_t)b->len;
    buf_append(b, &e, sizeof e);
    buf_append(b, text.data, len);
    buf_append_view(b, proto);
    return true;
}
