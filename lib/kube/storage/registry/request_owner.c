/* The owner references of an object that is written. */
#include <string.h>

#include "base/view.h"
#include "kube/object/json/edit.h"
#include "kube/object/json/list_index.h"
#include "kube/object/kinds/gated.h"
#include "kube/object/meta/object_meta.h"
#include "kube/storage/registry/registry_int.h"

int request_unique_owners(struct kube_request *q)
{
    yyjson_mut_val *owners = kube_meta_owner_references(q->object);
    struct kube_edit e = {.doc = q->doc};
    struct kube_list_index index;
    yyjson_mut_val *repeated = NULL;
    yyjson_mut_val *unique;

    if (yyjson_mut_arr_size(owners) < 2) {
        return 0;
    }
    unique = yyjson_mut_arr(q->doc);
    kube_list_index_init(&index, owners, NULL);
    JSON_EACH(owner, owners) {
        if (kube_list_index_find(&index, owner) == owner) {
            edit_push(&e, unique, kube_json_copy(q->doc, owner));
        } else {
            repeated = owner;
        }
    }
    kube_list_index_fini(&index);
    if (repeated != NULL) {
        edit_put(&e, kube_meta_get(q->object), "ownerReferences", unique);
        buf_printf(&q->warnings,
                   ".metadata.ownerReferences contains duplicate entries%s; API server dedups "
                   "owner references in 1.20+, and may reject such requests as early as 1.24; "
                   "please fix your requests; duplicate UID(s) observed: ",
                   q->route->action == KUBE_ACTION_PATCH ? " after mutating admission happens"
                                                         : "");
        buf_append_view(&q->warnings, kube_json_get_str(repeated, "uid"));
        buf_append_u8(&q->warnings, 0);
    }
    return e.failed ? KVS_E_NOMEM : 0;
}

int request_find_owner(struct kube_request *q, yyjson_mut_val **ret_owner)
{
    const struct kube_change change = {.resource = q->route->resource,
                                       .gates = &q->registry->gates};
    const struct kube_resource *r = kube_gated_owner(&change, q->object);
    const struct kube_cache *cache = r == NULL ? NULL : kube_registry_cache(q->registry, r);
    yyjson_mut_val *reference;
    const struct kube_item *item;
    struct kvs_view key;
    size_t prefix;
    int err;

    if (cache == NULL) {
        return 0;
    }
    if (!q->is_fresh) {
        return REQUEST_REFRESH;
    }
    reference = kube_meta_controller(q->object);
    err = request_key_of(q, r, q->route->namespace, kube_json_get_str(reference, "name"), &key);
    if (err != 0) {
        return err;
    }
    prefix = strlen(q->registry->prefix) + strlen(r->storage) + 1;
    item = kube_cache_get(cache, view_make((const char *)key.data + prefix, key.len - prefix));
    return item == NULL || !view_equal(item->uid, kube_json_get_str(reference, "uid"))
               ? 0
               : request_decode_stored(q, r, kube_item_json(item), item->revision, ret_owner);
}
