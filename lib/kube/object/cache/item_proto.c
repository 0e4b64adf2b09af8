/* Few clients want protobuf, so an object is encoded for the first of them. */
#include "base/view.h"
#include "kube/object/cache/item.h"
#include "kube/object/codec/proto.h"
#include "kube/object/json/json.h"

static int proto_encode(yyjson_mut_val *object, size_t json_len, struct rcbuf **ret_proto)
{
    const struct kube_kind *kind = kube_kind_find_api(kube_json_get_str(object, "apiVersion"),
                                                      kube_json_get_str(object, "kind"));
    struct buf message;
    int err;

    if (kind == NULL) {
        return KVS_E_MALFORMED;
    }
    buf_init(&message);
    (void)buf_reserve(&message, json_len);
    err = kube_proto_encode_message(&message, kube_kind_message(kind), object);
    if (err == 0) {
        *ret_proto = rcbuf_copy(buf_view(&message));
        err = *ret_proto == NULL ? KVS_E_NOMEM : 0;
    }
    buf_fini(&message);
    return err == 0 || err == KVS_E_NOMEM ? err : KVS_E_MALFORMED;
}

int kube_item_encode_proto(const struct kube_item *item, struct rcbuf **ret_proto)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    struct rcbuf *json = kube_packed_share(&item->json);
    yyjson_mut_doc *doc;
    int err = json == NULL
                  ? KVS_E_NOMEM
                  : kube_json_read(rcbuf_view(json), &limits, kube_json_heap(), &doc, NULL);

    rcbuf_unref(json);
    if (err == 0) {
        err = proto_encode(yyjson_mut_doc_get_root(doc), item->json.len, ret_proto);
        yyjson_mut_doc_free(doc);
    }
    return err;
}

void kube_item_keep_proto(struct kube_item *item, struct rcbuf *proto)
{
    kube_packed_fini(&item->proto);
    item->proto = kube_packed_make(proto);
    kube_packed_pack_beside(&item->proto, &item->json);
}

int kube_item_proto(struct kube_item *item)
{
    struct rcbuf *proto = NULL;
    int err = item->proto.bytes != NULL ? 0 : kube_item_encode_proto(item, &proto);

    if (proto != NULL) {
        kube_item_keep_proto(item, proto);
    }
    return err;
}
