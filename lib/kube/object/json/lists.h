/* Linear searches in JSON arrays. A `list` that is NULL or not an array has no items, and a value
 * that is absent or not a string equals "". */
#ifndef KUBE_LISTS_H
#define KUBE_LISTS_H

#include "base/view.h"
#include "kube/object/json/json.h"

static inline bool kube_json_list_has(yyjson_mut_val *list, struct kvs_view text)
{
    JSON_EACH(item, list) {
        if (view_equal(kube_json_str(item), text)) {
            return true;
        }
    }
    return false;
}

/* The first object whose member `key` is `text`, or NULL. */
static inline yyjson_mut_val *
kube_json_list_find(yyjson_mut_val *list, const char *key, struct kvs_view text)
{
    JSON_EACH(item, list) {
        if (view_equal(kube_json_get_str(item, key), text)) {
            return item;
        }
    }
    return NULL;
}

#endif
