/* Remembers the protobuf of fields by their JSON text, because the objects of a list have much in
 * common. Only for JSON objects and arrays: a text that begins with one has that value. */
#ifndef KUBE_PROTO_MEMO_H
#define KUBE_PROTO_MEMO_H

#include "base/buf.h"
#include "kube/object/schema/schema.h"

enum { KUBE_PROTO_MEMO_BYTES = 4 << 20 }; /* then it forgets everything */

/* All zero is empty. */
struct kube_proto_memo {
    struct buf bytes;
};

void kube_proto_memo_fini(struct kube_proto_memo *memo);

/* If `text` begins with a known value of `f`, appends its protobuf and returns the length of its
 * text; else 0. */
size_t kube_proto_memo_find(const struct kube_proto_memo *memo,
                            const struct kube_field *f,
                            struct kvs_view text,
                            struct buf *to);

/* The value is the first `len` bytes of `text`. False if it is not kept. */
bool kube_proto_memo_add(struct kube_proto_memo *memo,
                         const struct kube_field *f,
                         struct kvs_view text,
                         size_t len,
                         struct kvs_view proto);

#endif
