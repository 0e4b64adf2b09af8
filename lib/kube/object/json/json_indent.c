#include "kube/object/json/json_indent.h"

#include <string.h>

/* Indenting deep nesting can grow a text hundreds of times: beyond this size, a piece continues on
 * one line. */
enum { INDENTED_BYTES_MAX = 16 << 20 };

static void indent_line(const struct kube_json_indent *at, struct buf *to)
{
    static const char spaces[] = "                                ";
    size_t left = (size_t)at->depth * 2;

    if (to->len > INDENTED_BYTES_MAX) {
        return;
    }
    buf_append_str(to, "\n");
    while (left > 0) {
        size_t n = left < sizeof spaces - 1 ? left : sizeof spaces - 1;

        buf_append(to, spaces, n);
        left -= n;
    }
}

/* The first token after a bracket starts a new line. */
static void indent_begin(struct kube_json_indent *at, struct buf *to)
{
    if (at->is_open) {
        at->is_open = false;
        indent_line(at, to);
    }
}

/* Scans to the end of the string or of the piece; returns the number of bytes. */
static size_t indent_string(struct kube_json_indent *at, const char *from, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (at->is_escaped) {
            at->is_escaped = false;
        } else if (from[i] == '\\') {
            at->is_escaped = true;
        } else if (from[i] == '"') {
            at->in_string = false;
            return i + 1;
        }
    }
    return len;
}

static void indent_sign(struct kube_json_indent *at, char c, struct buf *to)
{
    switch (c) {
    case '{':
    case '[':
        indent_begin(at, to);
        buf_append_u8(to, (uint8_t)c);
        at->depth++;
        at->is_open = true;
        break;
    case '}':
    case ']':
        at->depth--;
        if (!at->is_open) {
            indent_line(at, to);
        }
        at->is_open = false;
        buf_append_u8(to, (uint8_t)c);
        break;
    case ',':
        buf_append_str(to, ",");
        indent_line(at, to);
        break;
    case ':':
        buf_append_str(to, ": ");
        break;
    default: /* white space */
        break;
    }
}

void kube_json_indent(struct kube_json_indent *at, struct kvs_view piece, struct buf *to)
{
    static const char signs[] = "{}[],: \t\r\n";
    const char *from = piece.data;
    size_t left = piece.len;

    while (left > 0) {
        size_t n = 1;

        if (at->in_string) {
            n = indent_string(at, from, left);
            buf_append(to, from, n);
        } else if (*from == '"') {
            indent_begin(at, to);
            buf_append_str(to, "\"");
            at->in_string = true;
        } else if (memchr(signs, *from, sizeof signs - 1) != NULL) {
            indent_sign(at, *from, to);
        } else { /* a number, true, false, null */
            indent_begin(at, to);
            buf_append_u8(to, (uint8_t)*from);
        }
        from += n;
        left -= n;
    }
}
