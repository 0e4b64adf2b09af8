/* Membership in short tables of strings. */
#ifndef BASE_AMONG_H
#define BASE_AMONG_H

#include "base/view.h"

static inline bool view_is_among(struct kvs_view text, const char *const *texts, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (view_equal_str(text, texts[i])) {
            return true;
        }
    }
    return false;
}

#endif
