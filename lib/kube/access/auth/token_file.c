#include "kube/access/auth/token_file.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "base/text_file.h"
#include "base/utf8.h"
#include "base/view.h"
#include "kube/access/auth/name_table.h"

enum { FIELDS_MAX = 4, FIELDS_LEAST = 3, FILE_BYTES_MAX = 16 << 20 };

struct token_line {
    struct name_entry entry; /* name: the token */
    struct kube_user user;
};

struct token_file {
    struct arena arena; /* of the lines */
    struct name_table lines;
    char separator; /* of columns */
};

static int token_file_error(struct kvs_error *error, int code, const char *path, const char *why)
{
    if (error != NULL) {
        error->code = code;
        (void)snprintf(error->msg, sizeof error->msg, "%s: %s", path, why);
    }
    return code;
}

/* --- comma-separated values ------------------------------------------------------------------- */

static bool is_blank(char c)
{
    return c == ' ' || c == '\t';
}

/* What is between quotes, a doubled one being one; `at` goes behind it. */
static int
csv_quoted(struct arena *arena, const char **at, const char *end, struct kvs_view *ret_field)
{
    const char *from = *at + 1;
    char *to = arena_alloc(arena, (size_t)(end - from) + 1);
    size_t len = 0;

    if (to == NULL) {
        return KVS_E_NOMEM;
    }
    while (from < end && (*from != '"' || (from + 1 < end && from[1] == '"'))) {
        from += *from == '"' ? 1 : 0;
        to[len++] = *from++;
    }
    if (from == end) {
        return KVS_E_INVALID;
    }
    *ret_field = view_make(to, len);
    *at = from + 1;
    return 0;
}

/* The next field; `at` goes behind it and its separator. */
static int
csv_field(struct token_file *f, const char **at, const char *end, struct kvs_view *ret_field)
{
    const char *next;
    int err = 0;

    while (*at < end && is_blank(**at) && **at != f->separator) {
        (*at)++;
    }
    if (*at < end && **at == '"') {
        err = csv_quoted(&f->arena, at, end, ret_field);
        next = memchr(*at, f->separator, (size_t)(end - *at));
        next = next == NULL ? end : next;
        err = err == 0 && view_trim(view_between(*at, next), " \t").len > 0 ? KVS_E_INVALID : err;
    } else {
        next = memchr(*at, f->separator, (size_t)(end - *at));
        next = next == NULL ? end : next;
        err = memchr(*at, '"', (size_t)(next - *at)) != NULL
                  ? KVS_E_INVALID
                  : arena_copy(&f->arena, view_trim(view_between(*at, next), " \t"), ret_field);
    }
    *at = next < end ? next + 1 : end;
    return err;
}

/* Commas; spreadsheets of some countries write semicolons. By the first line. */
static char csv_separator(const char *from, const char *end)
{
    size_t counts[UCHAR_MAX + 1] = {0};

    while (from < end) {
        counts[(unsigned char)*from++]++;
    }
    return counts[','] >= 2 ? ',' : counts[';'] >= 2 ? ';' : counts['\t'] >= 2 ? '\t' : ',';
}

/* "a, b" as its parts. */
static int csv_groups(struct arena *arena, struct kvs_view text, struct kube_user *user)
{
    const char *from = text.data;
    const char *end = from + text.len;
    struct kvs_view *groups = arena_calloc(arena, text.len / 2 + 2, sizeof *groups);

    if (groups == NULL) {
        return KVS_E_NOMEM;
    }
    user->groups = groups;
    while (from < end) {
        const char *comma = memchr(from, ',', (size_t)(end - from));
        const char *to = comma == NULL ? end : comma;
        struct kvs_view group = view_trim(view_between(from, to), " \t");

        if (group.len > 0) {
            groups[user->n_groups++] = group;
        }
        from = to + 1;
    }
    groups[user->n_groups++] = VIEW_LITERAL(KUBE_GROUP_AUTHENTICATED);
    return 0;
}

/* --- lines ------------------------------------------------------------------------------------ */

static int token_file_line(struct token_file *f, const char *from, const char *end)
{
    struct kvs_view fields[FIELDS_MAX] = {{"", 0}, {"", 0}, {"", 0}, {"", 0}};
    struct token_line *line = arena_calloc(&f->arena, 1, sizeof *line);
    size_t n = 0;
    int err = line == NULL ? KVS_E_NOMEM : 0;

    f->separator = f->separator == 0 ? csv_separator(from, end) : f->separator;
    while (err == 0 && from < end && n < FIELDS_MAX) {
        err = csv_field(f, &from, end, &fields[n++]);
    }
    if (err == 0 && (n < FIELDS_LEAST || fields[0].len == 0)) {
        err = KVS_E_INVALID;
    }
    if (err == 0) {
        line->entry.name = fields[0];
        line->user.name = fields[1];
        line->user.uid = fields[2];
        err = csv_groups(&f->arena, fields[3], &line->user);
    }
    if (err == 0 && token_file_find(f, fields[0]) == NULL) {
        err = name_table_add(&f->lines, &line->entry);
    }
    return err;
}

/* Spreadsheets write separators in empty rows. */
static bool is_empty_line(const char *from, const char *end)
{
    while (from < end && (is_blank(*from) || *from == ',' || *from == ';')) {
        from++;
    }
    return from == end;
}

static int token_file_bad_line(struct kvs_error *error, const char *path, size_t line)
{
    char why[160];

    (void)snprintf(
        why, sizeof why,
        "invalid line %zu: expected at least 3 comma-separated columns: token, user name, user uid",
        line);
    return token_file_error(error, KVS_E_INVALID, path, why);
}

int token_file_read(const char *path,
                    struct kvs_view text,
                    struct token_file **ret_file,
                    struct kvs_error *error)
{
    struct token_file *f = kvs_calloc(1, sizeof *f);
    const char *from = text.len == 0 ? "" : text.data;
    const char *end = from + text.len;
    size_t line = 0;
    int err = 0;

    if (f == NULL) {
        return token_file_error(error, KVS_E_NOMEM, path, "out of memory");
    }
    arena_init(&f->arena, 0);
    while (from < end && err == 0) {
        const char *to = from;

        while (to < end && *to != '\n' && *to != '\r') {
            to++;
        }
        line++;
        err = is_empty_line(from, to) ? 0 : token_file_line(f, from, to);
        from = to + (end - to >= 2 && to[0] == '\r' && to[1] == '\n' ? 2 : 1);
    }
    if (err != 0) {
        token_file_free(f);
        return err == KVS_E_NOMEM ? token_file_error(error, err, path, "out of memory")
                                  : token_file_bad_line(error, path, line);
    }
    *ret_file = f;
    return 0;
}

int token_file_open(const char *path, struct token_file **ret_file, struct kvs_error *error)
{
    struct buf text;
    int err;

    buf_init(&text);
    err = text_file_read(path, FILE_BYTES_MAX, &text, error);
    if (err == 0 && !utf8_is_valid(buf_view(&text))) {
        err = token_file_error(error, KVS_E_INVALID, path, "not UTF-8; save the file as UTF-8");
    }
    if (err == 0) {
        err = token_file_read(path, buf_view(&text), ret_file, error);
    }
    buf_fini(&text);
    return err;
}

void token_file_free(struct token_file *f)
{
    if (f != NULL) {
        name_table_fini(&f->lines);
        arena_fini(&f->arena);
        kvs_free(f);
    }
}

const struct kube_user *token_file_find(const struct token_file *f, struct kvs_view token)
{
    const struct name_entry *e = name_table_find(&f->lines, 0, view_make("", 0), token);

    return e == NULL ? NULL : &container_of(e, struct token_line, entry)->user;
}
