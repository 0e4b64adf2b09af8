/* Searches in text. Pure; any thread. */
#ifndef BASE_SEARCH_H
#define BASE_SEARCH_H

#include "base/view.h"

static inline bool view_contains(struct kvs_view text, const char *part)
{
    return *part == '\0' ||
           (text.len > 0 && memmem(text.data, text.len, part, strlen(part)) != NULL);
}

/* True if `text` is an item of `list`, which has commas between them or is NULL. */
static inline bool view_is_listed(struct kvs_view text, const char *list)
{
    struct kvs_view item;

    while (list != NULL && view_next_item(&list, &item)) {
        if (view_equal(item, text)) {
            return true;
        }
    }
    return false;
}

#endif
