#include "base/error.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"

#define GAP            "..."
#define WORD_BYTES_MIN 24 /* that remain of a shortened word */

/* Where to leave out `excess` bytes of `text`. */
static size_t gap_start(const char *text, size_t len, size_t excess)
{
    size_t longest = 0;
    size_t longest_at = 0;

    for (size_t at = 0, n; at < len; at += n + 1) {
        n = strcspn(text + at, " ");
        if (n > longest) {
            longest = n;
            longest_at = at;
        }
    }
    if (longest < excess + WORD_BYTES_MIN) {
        return (len - excess) * 2 / 3;
    }
    return longest_at + (longest - excess) / 2;
}

static void shorten(char *to, size_t size, const char *text, size_t len)
{
    size_t excess = len + sizeof GAP - size;
    size_t start = gap_start(text, len, excess);
    size_t end = start + excess;

    /* No UTF-8 character is cut. */
    while (start > 0 && (text[start] & 0xc0) == 0x80) {
        start--;
    }
    while ((text[end] & 0xc0) == 0x80) {
        end++;
    }
    memcpy(stpcpy(mempcpy(to, text, start), GAP), text + end, len - end + 1);
}

int error_set(struct kvs_error *error, int code, const char *format, ...)
{
    struct kvs_error result = {.code = code};
    int saved_errno = errno;
    va_list args;
    char *whole;
    int len;

    if (error == NULL) {
        return code;
    }
    va_start(args, format);
    len = vsnprintf(result.msg, sizeof result.msg, format, args);
    va_end(args);

    whole = len >= (int)sizeof result.msg ? kvs_malloc((size_t)len + 1) : NULL;
    if (whole != NULL) {
        va_start(args, format);
        (void)vsnprintf(whole, (size_t)len + 1, format, args);
        va_end(args);
        shorten(result.msg, sizeof result.msg, whole, (size_t)len);
        kvs_free(whole);
    }
    *error = result;
    errno = saved_errno;
    return code;
}

int error_errno(struct kvs_error *error, const char *subject)
{
    return error_set(error, KVS_E_IO, "%s: %s", subject, strerror(errno));
}
