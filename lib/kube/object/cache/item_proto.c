/* Few clients want protobuf, so an object is encoded for the first of them. */
#include "kube/object/cache/item_proto.h"

#include "kube/object/codec/proto.h"
#include "kube/object/codec/proto_text.h"

static int encode_tree(struct buf *to, struct kvs_view json)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    const struct kube_kind *kind;
    yyjson_mut_val *object;
    yyjson_mut_doc *doc;
    int err = kube_json_read(json, &limits, kube_json_heap(), &doc, NULL);

    if (err != 0) {
        return err;
    }
    object = yyjson_mut_doc_get_root(doc);
    kind = kube_kind_find_api(kube_json_get_str(object, "apiVersion"),
                              kube_json_get_str(object, "kind"));
    err = kind == NULL ? KVS_E_MALFORMED
                       : kube_proto_encode_message(to, kube_kind_message(kind), object);
    yyjson_mut_doc_free(doc);
    return err == 0 || err == KVS_E_NOMEM ? err : KVS_E_MALFORMED;
}

static int encode_item(struct kube_item *item, struct kube_proto_memo *memo)
{
    struct kvs_view json = kube_item_json(item);
    const struct kube_kind *kind = kube_proto_text_kind(json);
    BUF(message);
    int err = kind != NULL && kube_proto_from_text(&message, kube_kind_message(kind), json, memo)
                  ? 0
                  : encode_tree(&message, json);

    if (err != 0) {
        return err;
    }
    item->proto = kube_packed_make(rcbuf_copy(buf_view(&message)));
    if (item->proto.bytes == NULL) {
        return KVS_E_NOMEM;
    }
    kube_packed_pack_beside(&item->proto, &item->json);
    return 0;
}

int kube_item_proto_with(struct kube_item *item, struct kube_proto_memo *memo)
{
    return item->proto.bytes != NULL ? 0 : encode_item(item, memo);
}

int kube_item_proto(struct kube_item *item)
{
    return kube_item_proto_with(item, NULL);
}
