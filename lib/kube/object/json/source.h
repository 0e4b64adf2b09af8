/* Reads yyjson's immutable values, as json.h does the mutable ones. Any thread. */
#ifndef KUBE_JSON_SOURCE_H
#define KUBE_JSON_SOURCE_H

#include "base/view.h"
#include "kube/object/json/json.h"

/* The text of a string; "" for anything else, also NULL. */
static inline struct kvs_view kube_source_text(yyjson_val *value)
{
    return yyjson_is_str(value) ? view_make(yyjson_get_str(value), yyjson_get_len(value))
                                : view_make("", 0);
}

static inline struct kvs_view kube_source_get_text(yyjson_val *object, const char *name)
{
    return kube_source_text(yyjson_obj_get(object, name));
}

/* As JSON_EACH. */
#define SOURCE_EACH(item, list)                                                                    \
    for (yyjson_arr_iter item##_at = yyjson_arr_iter_with(list), *item##_on = &item##_at;          \
         item##_on != NULL; item##_on = NULL)                                                      \
        for (yyjson_val * (item); ((item) = yyjson_arr_iter_next(item##_on)) != NULL;)

#endif
