/* Messages with the line that they are about. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "base/view.h"
#include "cel/source_int.h"

enum {
    ERRORS_MAX = 100,
    LINE_SHOWN_MAX = 16384, /* bytes; a longer line is not repeated */
};

/* The line that byte `at` is in, without its end. */
static struct kvs_view line_at(struct kvs_view text, size_t at, size_t *ret_number)
{
    const char *bytes = text.data;
    size_t begin = 0;
    const char *end;

    *ret_number = 1;
    for (size_t i = 0; i < at; i++) {
        if (bytes[i] == '\n') {
            begin = i + 1;
            ++*ret_number;
        }
    }
    end = begin < text.len ? memchr(bytes + begin, '\n', text.len - begin) : NULL;
    return view_make(text.len > 0 ? bytes + begin : "",
                     (end == NULL ? text.len : (size_t)(end - bytes)) - begin);
}

/* The line, and a mark below its byte `column`: wide characters have a wide dot. */
static void append_line(struct buf *out, struct kvs_view line, size_t column)
{
    const char *bytes = line.data;
    size_t len;

    buf_append_str(out, "\n | ");
    for (size_t i = 0; i < line.len; i++) {
        buf_append_u8(out, bytes[i] == '\t' ? ' ' : (uint8_t)bytes[i]);
    }
    buf_append_str(out, "\n | ");
    for (size_t i = 0; i < column && i < line.len; i += len) {
        (void)utf8_at(line, i, &len);
        buf_append_str(out, len > 1 ? "\uFF0E" : ".");
    }
    len = 1;
    if (column < line.len) {
        (void)utf8_at(line, column, &len);
    }
    buf_append_str(out, len > 1 ? "\uFF3E" : "^");
}

static void print_message(const struct source *s, const struct source_message *m, struct buf *out)
{
    size_t number;
    struct kvs_view line;
    size_t column;

    if (m->at == SOURCE_WHOLE) {
        buf_printf(out, "ERROR: <input>:-1:0: %s", m->text);
        return;
    }
    line = line_at(s->text, m->at, &number);
    column = s->text.len == 0
                 ? 0
                 : m->at - (size_t)((const char *)line.data - (const char *)s->text.data);
    buf_printf(out, "ERROR: <input>:%zu:%zu: %s", number,
               utf8_len(view_make(line.data, column)) + 1, m->text);
    if (s->text.len > 0 && line.len <= LINE_SHOWN_MAX) {
        append_line(out, line, column);
    }
}

void source_print(const struct source *s, struct buf *out)
{
    for (const struct source_message *m = s->messages; m != NULL; m = m->next) {
        print_message(s, m, out);
        buf_append_str(out, m->next != NULL ? "\n" : "");
    }
    if (s->n_errors > ERRORS_MAX) {
        buf_printf(out, "\n%zu more errors were truncated", s->n_errors - ERRORS_MAX);
    }
}

/* Those about the whole text come first. */
static bool is_before(uint32_t a, uint32_t b)
{
    return a + 1 < b + 1;
}

void source_error(struct source *s, uint32_t at, const char *format, ...)
{
    struct source_message **place = &s->messages;
    struct source_message *m;
    char text[1024];
    va_list args;

    if (s->n_errors++ >= ERRORS_MAX) {
        return;
    }
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    m = arena_alloc(s->arena, sizeof *m);
    if (m == NULL || (m->text = arena_strndup(s->arena, text, strlen(text))) == NULL) {
        s->no_memory = true;
        return;
    }
    while (*place != NULL && !is_before(at, (*place)->at)) {
        place = &(*place)->next;
    }
    m->at = at;
    m->next = *place;
    *place = m;
}
