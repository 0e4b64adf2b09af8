#include "base/utf8.h"

bool utf8_can_encode(uint32_t point)
{
    return point < 0xD800 || (point >= 0xE000 && point <= 0x10FFFF);
}

/* Length and smallest value of the sequence that starts with `first`; 0 if none starts with it. */
static size_t sequence(unsigned char first, uint32_t *ret_bits, uint32_t *ret_least)
{
    if (first < 0x80) {
        *ret_bits = first;
        *ret_least = 0;
        return 1;
    }
    if ((first & 0xE0) == 0xC0) {
        *ret_bits = first & 0x1F;
        *ret_least = 0x80;
        return 2;
    }
    if ((first & 0xF0) == 0xE0) {
        *ret_bits = first & 0x0F;
        *ret_least = 0x800;
        return 3;
    }
    if ((first & 0xF8) == 0xF0) {
        *ret_bits = first & 0x07;
        *ret_least = 0x10000;
        return 4;
    }
    return 0;
}

static bool decode(const unsigned char *at, size_t left, uint32_t *ret_point, size_t *ret_len)
{
    uint32_t point = 0;
    uint32_t least = 0;
    size_t len = sequence(at[0], &point, &least);

    if (len == 0 || len > left) {
        return false;
    }
    for (size_t i = 1; i < len; i++) {
        if ((at[i] & 0xC0) != 0x80) {
            return false;
        }
        point = point << 6 | (at[i] & 0x3FU);
    }
    if (point < least || !utf8_can_encode(point)) {
        return false;
    }
    *ret_point = point;
    *ret_len = len;
    return true;
}

uint32_t utf8_at(struct kvs_view text, size_t at, size_t *ret_len)
{
    uint32_t point = UTF8_BAD;

    *ret_len = 1;
    (void)decode((const unsigned char *)text.data + at, text.len - at, &point, ret_len);
    return point;
}

size_t utf8_len(struct kvs_view text)
{
    const unsigned char *bytes = text.data;
    size_t n = 0;
    size_t len;

    for (size_t at = 0; at < text.len; n++) {
        if (bytes[at] < 0x80) {
            at++;
            continue;
        }
        (void)utf8_at(text, at, &len);
        at += len;
    }
    return n;
}

size_t utf8_offset(struct kvs_view text, size_t from, size_t index)
{
    size_t len;

    while (from < text.len && index-- > 0) {
        (void)utf8_at(text, from, &len);
        from += len;
    }
    return from < text.len ? from : text.len;
}

size_t utf8_put(char *to, uint32_t point)
{
    if (!utf8_can_encode(point)) {
        point = UTF8_BAD;
    }
    if (point < 0x80) {
        to[0] = (char)point;
        return 1;
    }
    if (point < 0x800) {
        to[0] = (char)(0xC0 | point >> 6);
        to[1] = (char)(0x80 | (point & 0x3F));
        return 2;
    }
    if (point < 0x10000) {
        to[0] = (char)(0xE0 | point >> 12);
        to[1] = (char)(0x80 | (point >> 6 & 0x3F));
        to[2] = (char)(0x80 | (point & 0x3F));
        return 3;
    }
    to[0] = (char)(0xF0 | point >> 18);
    to[1] = (char)(0x80 | (point >> 12 & 0x3F));
    to[2] = (char)(0x80 | (point >> 6 & 0x3F));
    to[3] = (char)(0x80 | (point & 0x3F));
    return 4;
}

bool utf8_is_valid(struct kvs_view text)
{
    const unsigned char *bytes = text.data;
    uint32_t point;
    size_t len;

    for (size_t at = 0; at < text.len; at += len) {
        len = 1;
        if (bytes[at] >= 0x80 && !decode(bytes + at, text.len - at, &point, &len)) {
            return false;
        }
    }
    return true;
}

void utf8_append_valid(struct buf *to, struct kvs_view text)
{
    char bytes[UTF8_MAX];
    size_t len;

    for (size_t at = 0; at < text.len; at += len) {
        buf_append(to, bytes, utf8_put(bytes, utf8_at(text, at, &len)));
    }
}

void utf8_append_json(struct buf *to, struct kvs_view text)
{
    BUF(repaired);

    if (!utf8_is_valid(text)) {
        utf8_append_valid(&repaired, text);
        to->failed = to->failed || repaired.failed;
        text = buf_view(&repaired);
    }
    buf_append_json(to, text);
}
