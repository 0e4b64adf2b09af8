#include "kube/object/json/stored.h"

#include "kube/object/json/tree.h"

/* Neither reading nor copying recurses, whatever the depth. */
static int stored_read_deep(yyjson_mut_doc *doc, struct kvs_view text, yyjson_mut_val **ret_object)
{
    yyjson_doc *read =
        yyjson_read_opts((char *)(uintptr_t)text.data, text.len, 0, kube_json_heap(), NULL);
    yyjson_mut_val *object = yyjson_val_mut_copy(doc, yyjson_doc_get_root(read));

    yyjson_doc_free(read);
    if (object == NULL) {
        return KVS_E_NOMEM;
    }
    kube_json_remove(kube_json_get(object, "metadata"), "managedFields");
    *ret_object = object;
    return kube_tree_depth_within(object, KUBE_TREE_DEPTH_MAX, NULL) ? 0 : KVS_E_MALFORMED;
}

int kube_stored_read_into(yyjson_mut_doc *doc, struct kvs_view text, yyjson_mut_val **ret_object)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    int err = kube_json_read_into(doc, text, &limits, ret_object, NULL);

    return err == KVS_E_TOO_LONG ? stored_read_deep(doc, text, ret_object) : err;
}
