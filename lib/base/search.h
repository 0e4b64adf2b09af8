/* Searches in text. Pure; any thread. */
#ifndef BASE_SEARCH_H
#define BASE_SEARCH_H

#include "base/view.h"

/* As memmem, for a word that is not empty. Several times faster for a short one in a long text. */
static inline const char *view_search(struct kvs_view text, struct kvs_view word)
{
    enum { BLOCK = 16, WORD_MAX = 32 };
    typedef uint8_t block __attribute__((vector_size(BLOCK)));
    const char *from = text.data;
    const uint8_t *letters = word.data;
    /* JSON is full of quotes, so a quoted word is recognized by the letters inside. */
    size_t inset = word.len > 3 && letters[0] == '"';
    size_t at = 0;

    for (; word.len > 1 && word.len <= WORD_MAX && at + word.len - 1 + BLOCK <= text.len;
         at += BLOCK) {
        uint64_t any[2];
        block first;
        block last;

        memcpy(&first, from + at + inset, BLOCK);
        memcpy(&last, from + at + word.len - 1 - inset, BLOCK);
        first = (block)((first == letters[inset]) & (last == letters[word.len - 1 - inset]));
        memcpy(any, &first, BLOCK);
        for (size_t i = 0; (any[0] | any[1]) != 0 && i < BLOCK; i++) {
            if (first[i] != 0 && memcmp(from + at + i, letters, word.len) == 0) {
                return from + at + i;
            }
        }
    }
    return text.len == 0 ? NULL : memmem(from + at, text.len - at, letters, word.len);
}

static inline bool view_contains(struct kvs_view text, const char *part)
{
    return *part == '\0' || view_search(text, view_str(part)) != NULL;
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
