#include "base/text_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { READ_BYTES = 4096 };

/* --- UTF-16 ----------------------------------------------------------------------------------- */

static void utf8_append(struct buf *to, uint32_t c)
{
    if (c < 0x80) {
        buf_append_u8(to, (uint8_t)c);
        return;
    }
    if (c < 0x800) {
        buf_append_u8(to, (uint8_t)(0xc0 | c >> 6));
    } else {
        if (c < 0x10000) {
            buf_append_u8(to, (uint8_t)(0xe0 | c >> 12));
        } else {
            buf_append_u8(to, (uint8_t)(0xf0 | c >> 18));
            buf_append_u8(to, (uint8_t)(0x80 | (c >> 12 & 0x3f)));
        }
        buf_append_u8(to, (uint8_t)(0x80 | (c >> 6 & 0x3f)));
    }
    buf_append_u8(to, (uint8_t)(0x80 | (c & 0x3f)));
}

/* `high`: the byte of a unit, 0 or 1, that counts 256. */
static bool utf16_decode(struct buf *to, const uint8_t *from, size_t len, unsigned high)
{
    uint32_t first = 0; /* of a pair */

    for (size_t i = 0; i + 1 < len; i += 2) {
        uint32_t unit = (uint32_t)from[i + high] << 8 | from[i + 1 - high];
        bool is_second = (unit & 0xfc00) == 0xdc00;

        if (is_second != (first != 0)) {
            return false;
        }
        if ((unit & 0xfc00) == 0xd800) {
            first = unit;
            continue;
        }
        utf8_append(to, is_second ? 0x10000 + ((first & 0x3ff) << 10) + (unit & 0x3ff) : unit);
        first = 0;
    }
    return len % 2 == 0 && first == 0 && !to->failed;
}

bool text_decode(struct buf *text)
{
    const uint8_t *from = text->data;
    struct buf decoded;
    bool ok;

    if (text->len >= 3 && memcmp(from, "\xef\xbb\xbf", 3) == 0) {
        buf_consume(text, 3);
        return true;
    }
    if (text->len < 2 || (memcmp(from, "\xff\xfe", 2) != 0 && memcmp(from, "\xfe\xff", 2) != 0)) {
        return true;
    }
    buf_init(&decoded);
    ok = utf16_decode(&decoded, from + 2, text->len - 2, from[0] == 0xff);
    buf_fini(text);
    *text = decoded;
    return ok;
}

/* Bytes of the character that begins here; 0: none does. No overlong forms and surrogates. */
static size_t utf8_len(const uint8_t *at, size_t left)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    size_t len = at[0] < 0x80 ? 1 : at[0] < 0xc0 ? 0 : at[0] < 0xe0 ? 2 : at[0] < 0xf0 ? 3 : 4;
    uint32_t c = at[0] & (0xffU >> (len + 1));

    if (len == 1) {
        return 1;
    }
    if (len == 0 || len > left || at[0] >= 0xf8) {
        return 0;
    }
    for (size_t i = 1; i < len; i++) {
        if ((at[i] & 0xc0) != 0x80) {
            return 0;
        }
        c = c << 6 | (at[i] & 0x3f);
    }
    return c < least[len] || c > 0x10ffff || (c & 0xfffff800) == 0xd800 ? 0 : len;
}

bool text_is_utf8(struct kvs_view text)
{
    const uint8_t *at = text.data;
    size_t left = text.len;

    while (left > 0) {
        size_t len = utf8_len(at, left);

        if (len == 0) {
            return false;
        }
        at += len;
        left -= len;
    }
    return true;
}

void text_append_utf8(struct buf *to, struct kvs_view text)
{
    const uint8_t *at = text.data;
    size_t left = text.len;

    while (left > 0) {
        size_t len = utf8_len(at, left);

        if (len > 0) {
            buf_append(to, at, len);
        } else {
            buf_append_str(to, "\xef\xbf\xbd");
            len = 1;
        }
        at += len;
        left -= len;
    }
}

/* --- files ------------------------------------------------------------------------------------ */

static int text_fail(struct kvs_error *error, int code, const char *path, const char *why)
{
    if (error != NULL) {
        error->code = code;
        (void)snprintf(error->msg, sizeof error->msg, "%.150s: %s", path, why);
    }
    return code;
}

int text_file_read(const char *path, size_t bytes_max, struct buf *to, struct kvs_error *error)
{
    FILE *file = fopen(path, "re");
    uint8_t *room;
    size_t n = 1;
    int reason;

    buf_clear(to);
    if (file == NULL) {
        return text_fail(error, KVS_E_IO, path, strerror(errno));
    }
    while (n > 0 && to->len <= bytes_max && (room = buf_reserve(to, READ_BYTES)) != NULL) {
        n = fread(room, 1, READ_BYTES, file);
        to->len += n;
    }
    reason = ferror(file) ? errno : 0;
    (void)fclose(file);
    if (reason != 0) {
        return text_fail(error, KVS_E_IO, path, strerror(reason));
    }
    if (!to->failed && to->len > bytes_max) {
        return text_fail(error, KVS_E_TOO_LONG, path, "file too large");
    }
    if (!to->failed && !text_decode(to) && !to->failed) {
        return text_fail(error, KVS_E_MALFORMED, path,
                         "has a UTF-16 byte order mark but is not valid UTF-16; save it as UTF-8");
    }
    return to->failed ? text_fail(error, KVS_E_NOMEM, path, "out of memory") : 0;
}
