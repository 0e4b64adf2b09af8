/* One entry of a map in the downward API: metadata.labels['key']. */
#ifndef KUBE_SUBSCRIPT_H
#define KUBE_SUBSCRIPT_H

#include <string.h>

#include "base/view.h"

/* The map's path and the key, borrowed; false for a path without a subscript. */
static inline bool
kube_subscript_split(struct kvs_view field, struct kvs_view *ret_path, struct kvs_view *ret_key)
{
    const char *text = field.data;
    const char *open = field.len == 0 ? NULL : memmem(text, field.len, "['", 2);
    size_t at = open == NULL ? 0 : (size_t)(open - text);

    if (at == 0 || field.len < at + 4 || memcmp(text + field.len - 2, "']", 2) != 0) {
        return false;
    }
    *ret_path = view_make(text, at);
    *ret_key = view_make(open + 2, field.len - at - 4);
    return true;
}

#endif
