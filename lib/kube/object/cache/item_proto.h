/* The protobuf of many items in a row. */
#ifndef KUBE_ITEM_PROTO_H
#define KUBE_ITEM_PROTO_H

#include "kube/object/cache/item.h"
#include "kube/object/codec/proto_memo.h"

/* As kube_item_proto, but reuses what the item has in common with earlier ones. Both take a view of
 * the item's text. */
KVS_MUST_USE int kube_item_proto_with(struct kube_item *item, struct kube_proto_memo *memo);

#endif
