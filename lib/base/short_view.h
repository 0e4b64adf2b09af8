/* Comparing and copying views that are mostly a few bytes long, such as the names of fields. At
 * that size, a call into the C library costs more than the work. For hot loops only. */
#ifndef BASE_SHORT_VIEW_H
#define BASE_SHORT_VIEW_H

#include <stdint.h>

#include "base/view.h"

static inline uint64_t short_load(const void *from, size_t at, size_t len)
{
    uint64_t word = 0;

    memcpy(&word, (const char *)from + at, len);
    return word;
}

/* As view_equal. */
static inline bool short_equal(struct kvs_view a, struct kvs_view b)
{
    const uint8_t *x = a.data;
    const uint8_t *y = b.data;
    size_t n = a.len;

    if (n != b.len || x == y) {
        return n == b.len;
    }
    if (n > 16) {
        return memcmp(x, y, n) == 0;
    }
    if (n >= 8) {
        return short_load(x, 0, 8) == short_load(y, 0, 8) &&
               short_load(x, n - 8, 8) == short_load(y, n - 8, 8);
    }
    if (n >= 4) {
        return short_load(x, 0, 4) == short_load(y, 0, 4) &&
               short_load(x, n - 4, 4) == short_load(y, n - 4, 4);
    }
    return n == 0 || (x[0] == y[0] && x[n / 2] == y[n / 2] && x[n - 1] == y[n - 1]);
}

/* Has the sign of view_compare. */
static inline int short_compare(struct kvs_view a, struct kvs_view b)
{
    const uint8_t *x = a.data;
    const uint8_t *y = b.data;
    size_t n = a.len < b.len ? a.len : b.len;

    for (size_t i = 0; i < n; i++) {
        if (x[i] != y[i]) {
            return x[i] - y[i];
        }
        if (i == 5) {
            return view_compare(a, b);
        }
    }
    return a.len < b.len ? -1 : a.len > b.len;
}

/* Returns the end of the copy. */
static inline char *short_copy(char *to, struct kvs_view from)
{
    const char *x = from.data;
    size_t n = from.len;

    if (n > 16) {
        memcpy(to, x, n);
    } else if (n >= 8) {
        memcpy(to, x, 8);
        memcpy(to + n - 8, x + n - 8, 8);
    } else if (n >= 4) {
        memcpy(to, x, 4);
        memcpy(to + n - 4, x + n - 4, 4);
    } else if (n > 0) {
        to[0] = x[0];
        to[n / 2] = x[n / 2];
        to[n - 1] = x[n - 1];
    }
    return to + n;
}

#endif
