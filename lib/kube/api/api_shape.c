/* What a client gets to see of an object, if not all of it as it is stored: another version of its
 * resource, or its metadata alone. */
#include <string.h>

#include "base/view.h"
#include "kube/api/api_int.h"
#include "kube/object/json/json.h"
#include "kube/object/kinds/convert.h"

static const struct kube_resource partial = {
    .group = "meta.k8s.io", .version = "v1", .kind = "PartialObjectMetadata", .storage = ""};
static const struct kube_resource partial_beta = {
    .group = "meta.k8s.io", .version = "v1beta1", .kind = "PartialObjectMetadata", .storage = ""};

const struct kube_resource *api_shape_resource(const struct api_call *c)
{
    return !c->is_partial ? c->route.resource : c->is_beta ? &partial_beta : &partial;
}

const char *api_shape_version(const struct api_call *c)
{
    return c->is_beta ? "meta.k8s.io/v1beta1" : "meta.k8s.io/v1";
}

bool api_shape_metadata(const struct api_call *c, struct kvs_view json, struct buf *to)
{
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_mut_doc *doc;
    bool ok;

    if (kube_json_read(json, &limits, kube_json_heap(), &doc, NULL) != 0) {
        return false;
    }
    buf_printf(to, "{\"kind\":\"PartialObjectMetadata\",\"apiVersion\":\"%s\",\"metadata\":",
               api_shape_version(c));
    ok = kube_json_write(to, kube_json_get(yyjson_mut_doc_get_root(doc), "metadata")) == 0;
    buf_append_str(to, "}");
    yyjson_mut_doc_free(doc);
    return ok && !to->failed;
}

int api_shape_item(const struct api_call *c, struct kube_item *item, struct kube_item **ret_item)
{
    struct buf json;
    int err;

    if (!c->is_partial) {
        return kube_convert_item(c->route.resource, item, ret_item);
    }
    buf_init(&json);
    err =
        api_shape_metadata(c, kube_item_json(item), &json)
            ? kube_item_new(c->route.resource, item->key, buf_view(&json), item->revision, ret_item)
            : KVS_E_NOMEM;
    buf_fini(&json);
    return err;
}
