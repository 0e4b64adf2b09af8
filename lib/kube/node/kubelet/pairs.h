/* Parses flag values such as "cpu=100m,memory=1Gi" and "memory.available<100Mi". */
#ifndef KUBE_KUBELET_PAIRS_H
#define KUBE_KUBELET_PAIRS_H

#include "base/view.h"

/* Reads the next pair and advances `list`. Without `separator` the value is empty. False at the
 * end. */
static inline bool kubelet_next_pair(const char **list,
                                     char separator,
                                     struct kvs_view *ret_name,
                                     struct kvs_view *ret_value)
{
    struct kvs_view item;
    const char *at;

    if (!view_next_item(list, &item)) {
        return false;
    }
    at = item.len > 0 ? memchr(item.data, separator, item.len) : NULL;
    *ret_name = at != NULL ? view_make(item.data, (size_t)(at - (const char *)item.data)) : item;
    *ret_value = at != NULL ? view_make(at + 1, item.len - ret_name->len - 1) : VIEW_LITERAL("");
    return true;
}

#endif
