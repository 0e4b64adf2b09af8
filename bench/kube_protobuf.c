#include "kube_protobuf.h"

#include "kube/object/codec/decode.h"
#include "kube/object/codec/proto.h"

bool kube_protobuf_from_json(struct buf *to, struct kvs_view json)
{
    struct kube_json_limits limits = kube_json_limits_default();
    const struct kube_kind *kind;
    struct kube_report report;
    yyjson_mut_doc *doc;
    yyjson_mut_val *root;
    bool ok;

    if (kube_json_read(json, &limits, kube_json_heap(), &doc, NULL) != 0) {
        return false;
    }
    root = yyjson_mut_doc_get_root(doc);
    kind =
        kube_kind_find_api(kube_json_get_str(root, "apiVersion"), kube_json_get_str(root, "kind"));
    kube_report_init(&report, false);
    ok = kind != NULL && kube_decode(doc, kube_kind_message(kind), root, &report) == 0 &&
         kube_proto_encode(to, kube_kind_message(kind), root) == 0;
    kube_report_fini(&report);
    yyjson_mut_doc_free(doc);
    return ok;
}
