#include "quote.h"

#include <ctype.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "ctl.h"
#include "printable.h"

static const char escaped[] = "\a\b\f\n\r\t\v\\\"";
static const char escapes[] = "abfnrtv\\\"";

/* An ASCII character, or a byte that is not valid UTF-8. */
static void put_byte(FILE *out, uint8_t byte)
{
    const char *special = byte != 0 ? strchr(escaped, byte) : NULL;

    if (special != NULL) {
        (void)fprintf(out, "\\%c", escapes[special - escaped]);
    } else if (byte >= 0x20 && byte < 0x7f) {
        (void)fputc(byte, out);
    } else {
        (void)fprintf(out, "\\x%02x", byte);
    }
}

void quote_put(FILE *out, struct kvs_view bytes)
{
    const uint8_t *at = bytes.data;
    size_t len;

    (void)fputc('"', out);
    for (size_t i = 0; i < bytes.len; i += len) {
        uint32_t point = utf8_at(bytes, i, &len);

        if (len == 1) {
            put_byte(out, at[i]);
        } else if (is_printable(point)) {
            (void)fwrite(at + i, 1, len, out);
        } else if (point < 0x10000) {
            (void)fprintf(out, "\\u%04x", point);
        } else {
            (void)fprintf(out, "\\U%08x", point);
        }
    }
    (void)fputc('"', out);
}

char *quote_new(struct kvs_view bytes)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    char *copy;

    if (out == NULL) {
        return ctl_strdup("\"\"");
    }
    quote_put(out, bytes);
    (void)fclose(out);
    copy = ctl_strdup(text);
    free(text);
    return copy;
}

void quote_put_hex(FILE *out, struct kvs_view bytes)
{
    const uint8_t *at = bytes.data;

    for (size_t i = 0; i < bytes.len; i++) {
        (void)fprintf(out, "\\x%02x", at[i]);
    }
}

/* `n_digits` digits to the base `base`, no more and no fewer. */
static bool read_digits(const char **at, int n_digits, int base, uint32_t *ret_value)
{
    static const char digits[] = "0123456789abcdef";
    uint32_t value = 0;

    for (int i = 0; i < n_digits; i++) {
        const char *digit = strchr(digits, tolower((unsigned char)(*at)[i]));

        if ((*at)[i] == '\0' || digit == NULL || digit - digits >= base) {
            return false;
        }
        value = value * (uint32_t)base + (uint32_t)(digit - digits);
    }
    *at += n_digits;
    *ret_value = value;
    return true;
}

/* The escape behind a backslash: Go's for strings in double quotes. Returns how many bytes it
 * stands for, 0 if it is none. */
static size_t read_escape(const char **at, char *to)
{
    char kind = **at;
    const char *found = strchr(escapes, kind);
    uint32_t value;

    if (kind == '\0') {
        return 0;
    }
    if (read_digits(at, 3, 8, &value)) {
        *to = (char)value;
        return value <= 0xff ? 1 : 0;
    }
    (*at)++;
    if (kind == 'x' && read_digits(at, 2, 16, &value)) {
        *to = (char)value;
        return 1;
    }
    if ((kind == 'u' && read_digits(at, 4, 16, &value)) ||
        (kind == 'U' && read_digits(at, 8, 16, &value))) {
        return utf8_can_encode(value) ? utf8_put(to, value) : 0;
    }
    if (found == NULL) {
        return 0;
    }
    *to = escaped[found - escapes];
    return 1;
}

bool quote_read(const char **at, char *to, size_t *ret_len)
{
    const char *from = *at;
    size_t len = 0;

    if (*from++ != '"') {
        return false;
    }
    while (*from != '"') {
        if (*from == '\0') {
            return false;
        }
        if (*from == '\\') {
            size_t n;

            from++;
            n = read_escape(&from, &to[len]);
            if (n == 0) {
                return false;
            }
            len += n;
        } else {
            to[len++] = *from++;
        }
    }
    *at = from + 1;
    *ret_len = len;
    return true;
}

/* The word at *at, which is no space; moves *at behind it. */
static bool split_word(char **at, struct kvs_view *ret_word)
{
    char *word = *at;
    const char *behind = word;
    size_t len;

    if (*word == '"') {
        if (!quote_read(&behind, word, &len)) {
            return false;
        }
    } else if (*word == '\'') {
        word++;
        len = strcspn(word, "'");
        if (word[len] == '\0') {
            return false;
        }
        behind = word + len + 1;
    } else {
        for (len = 0; word[len] != '\0' && !isspace((unsigned char)word[len]); len++) {
        }
        behind = word + len + (word[len] != '\0');
    }
    *at += behind - *at;
    word[len] = '\0';
    *ret_word = (struct kvs_view){word, len};
    return true;
}

int quote_split(char *line, struct kvs_view *words, int words_max)
{
    int n = 0;

    for (;;) {
        while (isspace((unsigned char)*line)) {
            line++;
        }
        if (*line == '\0') {
            return n;
        }
        if (n == words_max || !split_word(&line, &words[n++])) {
            return -1;
        }
    }
}
