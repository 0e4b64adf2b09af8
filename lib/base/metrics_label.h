/* Reads labels in Prometheus' text format. Values keep their escapes. Pure. */
#ifndef BASE_METRICS_LABEL_H
#define BASE_METRICS_LABEL_H

#include "base/view.h"

/* Reads NAME="VALUE" and advances `at` past it. False if there are no more labels. */
static inline bool
metrics_read_label(const char **at, const char *end, struct kvs_view *name, struct kvs_view *value)
{
    const char *start = *at;
    const char *equals;
    const char *stop;

    while (start < end && (*start == ',' || *start == ' ')) {
        start++;
    }
    equals = memchr(start, '=', (size_t)(end - start));
    if (equals == NULL || end - equals < 2 || equals[1] != '"') {
        return false;
    }
    stop = equals + 2;
    while (stop < end && *stop != '"') {
        stop += *stop == '\\' ? 2 : 1;
    }
    if (stop >= end) {
        return false;
    }
    *name = view_make(start, (size_t)(equals - start));
    *value = view_make(equals + 2, (size_t)(stop - equals - 2));
    *at = stop + 1;
    return true;
}

#endif
