/* JSONPath of definitions: a path and a document, separated by a NUL. What is found is a part of
 * the document. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/assert.h"
#include "base/view.h"
#include "kube/object/json/json_select.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool holds(yyjson_mut_val *value, const yyjson_mut_val *part)
{
    yyjson_mut_val *item;
    size_t i;
    size_t n;

    if (value == part) {
        return true;
    }
    if (yyjson_mut_is_obj(value)) {
        yyjson_mut_val *key;

        yyjson_mut_obj_foreach(value, i, n, key, item)
        {
            if (holds(item, part)) {
                return true;
            }
        }
    } else if (yyjson_mut_is_arr(value)) {
        yyjson_mut_arr_foreach(value, i, n, item)
        {
            if (holds(item, part)) {
                return true;
            }
        }
    }
    return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size == 0 ? NULL : memchr(data, 0, size);
    const struct kube_json_limits limits = kube_json_limits_default();
    struct kvs_view path = view_make(data, end == NULL ? size : (size_t)(end - data));
    yyjson_mut_doc *doc = NULL;
    yyjson_mut_val *found;

    if (end == NULL || kube_json_read(view_make(end + 1, size - path.len - 1), &limits,
                                      kube_json_heap(), &doc, NULL) != 0) {
        return 0;
    }
    found = kube_json_select(yyjson_mut_doc_get_root(doc), path);
    kvs_assert(found == NULL || holds(yyjson_mut_doc_get_root(doc), found));
    yyjson_mut_doc_free(doc);
    return 0;
}
