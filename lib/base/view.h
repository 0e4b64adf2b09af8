/* Borrowed bytes: construction and comparison. A view never owns what it points to. */
#ifndef BASE_VIEW_H
#define BASE_VIEW_H

#include <stdbool.h>
#include <string.h>

#include "kvstore/types.h"

#define VIEW_LITERAL(text) ((struct kvs_view){(text), sizeof(text) - 1})

/* The two arguments that "%.*s" takes. */
#define PRINT_VIEW(view) (int)(view).len, (view).len == 0 ? "" : (const char *)(view).data

static inline struct kvs_view view_make(const void *data, size_t len)
{
    return (struct kvs_view){data, len};
}

/* The bytes from `begin` up to, but not including, `end`. */
static inline struct kvs_view view_between(const char *begin, const char *end)
{
    return (struct kvs_view){begin, (size_t)(end - begin)};
}

static inline struct kvs_view view_str(const char *text)
{
    return (struct kvs_view){text, strlen(text)};
}

/* Bytewise order, a prefix before its extensions: the store's key order. */
static inline int view_compare(struct kvs_view a, struct kvs_view b)
{
    size_t n = a.len < b.len ? a.len : b.len;
    int order = n > 0 ? memcmp(a.data, b.data, n) : 0;

    if (order != 0) {
        return order;
    }
    return a.len < b.len ? -1 : a.len > b.len;
}

static inline bool view_equal(struct kvs_view a, struct kvs_view b)
{
    return a.len == b.len && (a.len == 0 || memcmp(a.data, b.data, a.len) == 0);
}

static inline bool view_equal_str(struct kvs_view a, const char *text)
{
    return view_equal(a, view_str(text));
}

static inline bool view_has_prefix(struct kvs_view text, struct kvs_view prefix)
{
    return text.len >= prefix.len && view_equal(view_make(text.data, prefix.len), prefix);
}

static inline bool view_starts_with(struct kvs_view text, const char *prefix)
{
    return view_has_prefix(text, view_str(prefix));
}

/* `text` without its first `n` bytes. It has at least that many. */
static inline struct kvs_view view_skip(struct kvs_view text, size_t n)
{
    return n == 0 ? text : view_make((const char *)text.data + n, text.len - n);
}

static inline bool view_ends_with(struct kvs_view text, const char *suffix)
{
    size_t len = strlen(suffix);

    return text.len >= len && view_equal_str(view_skip(text, text.len - len), suffix);
}

/* If `text` starts with `prefix`, sets `ret_rest` to what follows it. */
static inline bool
view_cut_prefix(struct kvs_view text, const char *prefix, struct kvs_view *ret_rest)
{
    if (!view_starts_with(text, prefix)) {
        return false;
    }
    *ret_rest = view_skip(text, strlen(prefix));
    return true;
}

/* `text` without the bytes of `set` at both ends. */
static inline struct kvs_view view_trim(struct kvs_view text, const char *set)
{
    const char *bytes = text.data;
    size_t set_len = strlen(set);
    size_t start = 0;

    while (text.len > 0 && memchr(set, bytes[text.len - 1], set_len) != NULL) {
        text.len--;
    }
    while (start < text.len && memchr(set, bytes[start], set_len) != NULL) {
        start++;
    }
    return view_skip(text, start);
}

/* `text` without ASCII white space at both ends. */
static inline struct kvs_view view_trim_space(struct kvs_view text)
{
    return view_trim(text, " \t\n\v\f\r");
}

/* The next item of a list with commas, without the blanks around it; moves `list` on. False at the
 * end. */
static inline bool view_next_item(const char **list, struct kvs_view *ret_item)
{
    const char *at = *list;
    size_t len = strcspn(at, ",");

    if (*at == '\0') {
        return false;
    }
    *list = at + len + (at[len] == ',' ? 1 : 0);
    *ret_item = view_trim(view_make(at, len), " \t\r\n");
    return true;
}

/* True if `end` is the single 0 byte that means "to the end of the key space". */
static inline bool view_is_open_end(struct kvs_view end)
{
    return end.len == 1 && *(const unsigned char *)end.data == 0;
}

/* True if `key` lies in the range that etcd's (key, range_end) pair names. */
static inline bool view_in_range(struct kvs_view key, struct kvs_view begin, struct kvs_view end)
{
    if (end.len == 0) {
        return view_equal(key, begin);
    }
    if (view_compare(key, begin) < 0) {
        return false;
    }
    return view_is_open_end(end) || view_compare(key, end) < 0;
}

#endif
