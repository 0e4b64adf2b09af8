/* UTF-8, decoded as Go does it: overlong forms, surrogates and values above U+10FFFF are invalid,
 * and each invalid byte counts as one U+FFFD. Pure; any thread. */
#ifndef BASE_UTF8_H
#define BASE_UTF8_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "kvstore/types.h"

enum { UTF8_MAX = 4, UTF8_BAD = 0xFFFD };

/* The code point at byte offset `at`, which must be below the length, and its size in bytes. An
 * invalid byte gives UTF8_BAD with a size of 1; a real U+FFFD has a size of 3. */
uint32_t utf8_at(struct kvs_view text, size_t at, size_t *ret_len);

/* Number of code points. */
size_t utf8_len(struct kvs_view text);

/* The byte offset `index` code points after the byte offset `from`; at most the text's length. */
size_t utf8_offset(struct kvs_view text, size_t from, size_t index);

/* False for surrogates and values above U+10FFFF. */
bool utf8_can_encode(uint32_t point);

/* Writes up to UTF8_MAX bytes and returns their number. Writes U+FFFD if `point` has no encoding.
 */
size_t utf8_put(char *to, uint32_t point);

bool utf8_is_valid(struct kvs_view text);

/* Appends `text` with each invalid byte replaced by U+FFFD. */
void utf8_append_valid(struct buf *to, struct kvs_view text);

/* The same as a JSON string, for messages: they may quote any bytes, or be cut inside a character.
 * Not for names, since different ones could become equal. */
void utf8_append_json(struct buf *to, struct kvs_view text);

#endif
