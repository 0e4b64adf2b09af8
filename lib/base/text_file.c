#include "base/text_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/confine_int.h"
#include "base/error.h"
#include "base/utf8.h"

enum { READ_BYTES = 4096 };

/* --- UTF-16 ----------------------------------------------------------------------------------- */

/* `high`: the byte of a unit, 0 or 1, that counts 256. */
static bool utf16_decode(struct buf *to, const uint8_t *from, size_t len, unsigned high)
{
    uint32_t first = 0; /* of a pair */
    char bytes[UTF8_MAX];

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
        if (is_second) {
            unit = 0x10000 + ((first & 0x3ff) << 10) + (unit & 0x3ff);
        }
        buf_append(to, bytes, utf8_put(bytes, unit));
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

/* --- files ------------------------------------------------------------------------------------ */

static int text_fail(struct kvs_error *error, int code, const char *path, const char *why)
{
    return error_set(error, code, "%s: %s", path, why);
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
    confine_note_read(path);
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
