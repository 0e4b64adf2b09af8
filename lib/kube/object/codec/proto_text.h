/* JSON text to protobuf without a tree: a shortcut for the text that the API server writes. */
#ifndef KUBE_PROTO_TEXT_H
#define KUBE_PROTO_TEXT_H

#include "kube/object/codec/proto_memo.h"

/* The kind that the text names in its first two members; NULL if there is none. */
const struct kube_kind *kube_proto_text_kind(struct kvs_view json);

/* Appends what kube_proto_encode_message would, given text that kube_json_read accepts. False if
 * the text is unusual or does not fit the message, or memory is short; nothing is appended then.
 * `memo` may be NULL. */
KVS_MUST_USE bool kube_proto_from_text(struct buf *to,
                                       const struct kube_message *message,
                                       struct kvs_view json,
                                       struct kube_proto_memo *memo);

#endif
