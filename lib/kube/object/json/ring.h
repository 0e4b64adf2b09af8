/* Unchecked access to yyjson's mutable values, for walks that visit every value of an object.
 *
 * The children of a container form a ring: the items of a list, or keys and values in turn. */
#ifndef KUBE_JSON_RING_H
#define KUBE_JSON_RING_H

#include <yyjson.h>

#include "base/short_view.h"

/* Of a string. */
static inline struct kvs_view ring_text(yyjson_mut_val *string)
{
    return view_make(string->uni.str, unsafe_yyjson_get_len(string));
}

/* The number of children of a container, keys included. */
static inline size_t ring_size(yyjson_mut_val *container)
{
    return unsafe_yyjson_get_len(container) << unsafe_yyjson_is_obj(container);
}

/* The first item or key; NULL if the container is empty. */
static inline yyjson_mut_val *ring_first(yyjson_mut_val *container)
{
    yyjson_mut_val *last = container->uni.ptr;

    return unsafe_yyjson_get_len(container) == 0 ? NULL
           : unsafe_yyjson_is_obj(container)     ? last->next->next
                                                 : last->next;
}

/* A quick test that holds for copies, which share their strings, and for empty containers. */
static inline bool ring_is_same(yyjson_mut_val *a, yyjson_mut_val *b)
{
    return a->tag == b->tag &&
           (unsafe_yyjson_is_str(a) ? a->uni.str == b->uni.str : a->tag == YYJSON_TYPE_OBJ);
}

/* Removes the item that the iterator returned last. On its own, yyjson 0.10 then skips the next
 * item and ends with the first one again. */
static inline void ring_remove_item(yyjson_mut_arr_iter *it)
{
    if (yyjson_mut_arr_iter_remove(it) != NULL) {
        it->cur = it->pre;
    }
}

#endif
