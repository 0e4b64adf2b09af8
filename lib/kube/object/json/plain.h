/* Strings of printable ASCII, which JSON writes as they are, or nearly. For hot loops. */
#ifndef KUBE_JSON_PLAIN_H
#define KUBE_JSON_PLAIN_H

#include "base/short_view.h"
#include "base/buf.h"

/* As buf_reserve. */
static inline char *plain_room(struct buf *to, size_t more)
{
    return (char *)(buf_has_room(to, more) ? to->data + to->len : buf_reserve(to, more));
}

/* Non-zero if a byte is a control character, a quote, a backslash or not ASCII. */
static inline uint64_t plain_special_bytes(uint64_t word)
{
    const uint64_t ones = UINT64_MAX / 255;

    return (word | (word - ones * ' ') | ((word ^ ones * '"') - ones) |
            ((word ^ ones * '\\') - ones)) &
           ones * 0x80;
}

static inline bool plain_is(struct kvs_view text)
{
    const uint8_t *at = text.data;
    size_t n = text.len;
    uint64_t found;

    if (n < 4) {
        return n == 0 || plain_special_bytes(UINT64_C(0x2020202020000000) | (uint32_t)at[0] << 16 |
                                             (uint32_t)at[n / 2] << 8 | at[n - 1]) == 0;
    }
    if (n < 8) {
        return plain_special_bytes(short_load(at, 0, 4) << 32 | short_load(at, n - 4, 4)) == 0;
    }
    found = plain_special_bytes(short_load(at, n - 8, 8));
    for (size_t i = 0; found == 0 && i + 8 < n; i += 8) {
        found = plain_special_bytes(short_load(at, i, 8));
    }
    return found == 0;
}

/* The keys in managedFields have quotes. NULL if the text needs other escapes. */
static inline char *plain_escape(char *to, struct kvs_view text)
{
    for (const uint8_t *at = text.data; text.len > 0; at++, text.len--) {
        if (*at < ' ' || *at >= 0x80) {
            return NULL;
        }
        *to = '\\';
        to += *at == '"' || *at == '\\';
        *to++ = (char)*at;
    }
    return to;
}

#endif
