/* Text as code points, which is how expressions count. Bytes that are no UTF-8 count one by one, as
 * U+FFFD. Pure; any thread. */
#ifndef BASE_UTF8_H
#define BASE_UTF8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kvstore/types.h"

enum { UTF8_MAX = 4, UTF8_BAD = 0xFFFD };

/* The code point at `at` and, in `ret_len`, its number of bytes. `at` is below the length. */
uint32_t utf8_at(struct kvs_view text, size_t at, size_t *ret_len);

/* Number of code points. */
size_t utf8_len(struct kvs_view text);

/* Where code point `index` begins, counted from `from`; the text's length beyond its end. */
size_t utf8_offset(struct kvs_view text, size_t from, size_t index);

/* Writes a code point and returns its number of bytes; surrogates become U+FFFD. */
size_t utf8_put(char *to, uint32_t point);

bool utf8_is_valid(struct kvs_view text);

#endif
