/* `'%d of %s'.format([1, 'x'])`. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/view.h"
#include "cel/collection.h"
#include "cel/library.h"
#include "cel/text_int.h"
#include "cel/time_int.h"

enum {
    PRECISION_MAX = 1000,
    REAL_TEXT_MAX = 400 + PRECISION_MAX,
};

/* A text under way, and what is wrong with it. */
struct format {
    struct text_builder out;
    struct cel_value error;
    bool has_failed;
};

/* Keeps the first one. */
static void refuse(struct format *f, const char *clause, const struct cel_value *v)
{
    if (!f->has_failed) {
        f->error = cel_fail(f->out.run, "error during formatting: %s, was given %s", clause,
                            cel_type_name(v));
    }
    f->has_failed = true;
}

static void put(struct format *f, const char *text, size_t len)
{
    (void)text_add(&f->out, view_make(text, len)); /* A failure is kept in the text. */
}

static void put_str(struct format *f, const char *text)
{
    put(f, text, strlen(text));
}

/* ---- %s ---- */

static bool put_special(struct format *f, double d)
{
    if (isfinite(d)) {
        return false;
    }
    put_str(f, isnan(d) ? "NaN" : d > 0 ? "Infinity" : "-Infinity");
    return true;
}

static void put_string(struct format *f, const struct cel_value *v);

static void put_list(struct format *f, const struct cel_value *list)
{
    struct cel_cursor cursor = {0};
    struct cel_value key;
    struct cel_value item;

    put_str(f, "[");
    while (!f->has_failed && cel_step(f->out.run, 1) &&
           list->u.ref.class->next(f->out.run, list, &cursor, &key, &item)) {
        if (key.u.integer > 0) {
            put_str(f, ", ");
        }
        put_string(f, &item);
    }
    put_str(f, "]");
}

struct member {
    struct kvs_view key;
    struct cel_value value;
};

static int member_compare(const void *a, const void *b)
{
    return view_compare(((const struct member *)a)->key, ((const struct member *)b)->key);
}

/* In the order of the keys' texts. */
static void put_map(struct format *f, const struct cel_value *map)
{
    size_t n = map->u.ref.class->len(map);
    struct member *members = arena_alloc(f->out.run->arena, n * sizeof *members);
    struct cel_cursor cursor = {0};
    struct cel_value key;
    size_t i = 0;

    if (members == NULL) {
        f->out.has_failed = true;
        return;
    }
    while (i < n && map->u.ref.class->next(f->out.run, map, &cursor, &key, &members[i].value)) {
        struct format text = {.out = {.run = f->out.run}};

        put_string(&text, &key);
        members[i++].key = view_make(text.out.text, text.out.len);
    }
    qsort(members, i, sizeof *members, member_compare);
    put_str(f, "{");
    for (size_t at = 0; at < i && !f->has_failed && cel_step(f->out.run, 1); at++) {
        put_str(f, at > 0 ? ", " : "");
        put(f, members[at].key.data, members[at].key.len);
        put_str(f, ": ");
        put_string(f, &members[at].value);
    }
    put_str(f, "}");
}

static void put_string(struct format *f, const struct cel_value *v)
{
    char text[REAL_TEXT_MAX];
    struct cel_value valid;

    switch (v->kind) {
    case CEL_NULL:
        put_str(f, "null");
        break;
    case CEL_BOOL:
        put_str(f, v->u.boolean ? "true" : "false");
        break;
    case CEL_INT:
    case CEL_UINT:
        put(f, text, number_print_whole(v, text));
        break;
    case CEL_DOUBLE:
        if (!put_special(f, v->u.real)) {
            put(f, text, number_print_plain(v->u.real, text, sizeof text));
        }
        break;
    case CEL_STRING:
    case CEL_TYPE:
        put(f, v->u.text.data, v->u.text.len);
        break;
    case CEL_BYTES:
        valid = cel_string_of_bytes(f->out.run, v->u.text);
        put(f, valid.u.text.data, valid.u.text.len); /* Without memory the run is over. */
        break;
    case CEL_TIMESTAMP:
        put(f, text, time_print(v, text));
        break;
    case CEL_DURATION:
        put(f, text, time_print_duration(v->u.integer, text));
        break;
    case CEL_LIST:
        put_list(f, v);
        break;
    case CEL_MAP:
        put_map(f, v);
        break;
    case CEL_OBJECT:
    case CEL_OPTIONAL:
    case CEL_ERROR:
    case CEL_KIND_COUNT:
        refuse(
            f,
            "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, "
            "types, durations, and timestamps",
            v);
        break;
    }
}

/* ---- numbers ---- */

static void put_decimal(struct format *f, const struct cel_value *v)
{
    if (cel_is_number(v)) {
        put_string(f, v);
    } else {
        refuse(f, "decimal clause can only be used on integers", v);
    }
}

static void put_real(struct format *f, const struct cel_value *v, char clause, int precision)
{
    char text[REAL_TEXT_MAX];
    double d = v->kind == CEL_DOUBLE ? v->u.real
               : v->kind == CEL_INT  ? (double)v->u.integer
                                     : (double)v->u.natural;

    if (!cel_is_number(v)) {
        refuse(f,
               clause == 'f' ? "fixed-point clause can only be used on doubles"
                             : "scientific clause can only be used on doubles",
               v);
    } else if (!put_special(f, d)) {
        precision = precision < 0 ? 6 : precision;
        put(f, text,
            (size_t)(clause == 'f' ? snprintf(text, sizeof text, "%.*f", precision, d)
                                   : snprintf(text, sizeof text, "%.*e", precision, d)));
    }
}

/* In a base that is a power of two: `shift` bits a digit. */
static void
put_based(struct format *f, const struct cel_value *v, unsigned shift, const char *digits)
{
    bool is_negative = v->kind == CEL_INT && v->u.integer < 0;
    uint64_t left = is_negative ? 0 - v->u.natural : v->u.natural;
    char text[66];
    size_t at = sizeof text;

    do {
        text[--at] = digits[left & ((1U << shift) - 1)];
        left >>= shift;
    } while (left != 0);
    if (is_negative) {
        text[--at] = '-';
    }
    put(f, text + at, sizeof text - at);
}

static void put_binary(struct format *f, const struct cel_value *v)
{
    if (v->kind == CEL_BOOL) {
        put_str(f, v->u.boolean ? "1" : "0");
    } else if (v->kind == CEL_INT || v->kind == CEL_UINT) {
        put_based(f, v, 1, "01");
    } else {
        refuse(f, "only integers and bools can be formatted as binary", v);
    }
}

static void put_octal(struct format *f, const struct cel_value *v)
{
    if (v->kind == CEL_INT || v->kind == CEL_UINT) {
        put_based(f, v, 3, "01234567");
    } else {
        refuse(f, "octal clause can only be used on integers", v);
    }
}

static void put_hex(struct format *f, const struct cel_value *v, const char *digits)
{
    const unsigned char *bytes = v->u.text.data;

    if (v->kind == CEL_INT || v->kind == CEL_UINT) {
        put_based(f, v, 4, digits);
        return;
    }
    if (v->kind != CEL_STRING && v->kind != CEL_BYTES) {
        refuse(f, "only integers, byte buffers, and strings can be formatted as hex", v);
        return;
    }
    for (size_t i = 0; i < v->u.text.len; i++) {
        char pair[2] = {digits[bytes[i] >> 4], digits[bytes[i] & 15]};

        put(f, pair, 2);
    }
}

/* ---- clauses ---- */

static void put_clause(struct format *f, char clause, int precision, const struct cel_value *v)
{
    if (clause == 's') {
        put_string(f, v);
    } else if (clause == 'd') {
        put_decimal(f, v);
    } else if (clause == 'f' || clause == 'e') {
        put_real(f, v, clause, precision);
    } else if (clause == 'b') {
        put_binary(f, v);
    } else if (clause == 'o') {
        put_octal(f, v);
    } else {
        put_hex(f, v, clause == 'x' ? "0123456789abcdef" : "0123456789ABCDEF");
    }
}

/* The digits behind a point, -1 without one; moves `at` on. False if there are too many. */
static bool read_precision(struct kvs_view text, size_t *at, int *ret_precision)
{
    const char *bytes = text.data;

    *ret_precision = -1;
    if (*at >= text.len || bytes[*at] != '.') {
        return true;
    }
    *ret_precision = 0;
    for (++*at; *at < text.len && bytes[*at] >= '0' && bytes[*at] <= '9'; ++*at) {
        *ret_precision = *ret_precision * 10 + (bytes[*at] - '0');
        if (*ret_precision > PRECISION_MAX) {
            return false;
        }
    }
    return true;
}

/* The clause behind a percent sign at `at`; returns where the text goes on. */
static size_t
format_clause(struct format *f, const struct cel_value *args, size_t at, size_t *index)
{
    struct kvs_view text = args[0].u.text;
    const char *bytes = text.data;
    struct cel_value v;
    int precision;

    f->has_failed = true;
    if (!read_precision(text, &at, &precision)) {
        f->error = cel_fail(f->out.run, "could not parse formatting clause: precision is above %d",
                            PRECISION_MAX);
    } else if (at >= text.len) {
        f->error =
            cel_fail(f->out.run, "could not parse formatting clause: unexpected end of string");
    } else if (strchr("sdfebxXo", bytes[at]) == NULL) {
        f->error = cel_fail(
            f->out.run, "could not parse formatting clause: unrecognized formatting clause \"%c\"",
            bytes[at]);
    } else if (*index >= args[1].u.ref.class->len(&args[1])) {
        f->error = cel_fail(f->out.run, "index %zu out of range", *index);
    } else {
        f->has_failed = false;
        v = cel_list_at(f->out.run, &args[1], (*index)++);
        put_clause(f, bytes[at], precision, &v);
    }
    return at + 1;
}

static CEL_FUNCTION(format)
{
    struct format f = {.out = {.run = run}};
    struct kvs_view text = args[0].u.text;
    const char *bytes = text.data;
    size_t index = 0;

    for (size_t at = 0; at < text.len && !f.has_failed;) {
        const char *next = memchr(bytes + at, '%', text.len - at);
        size_t end = next == NULL ? text.len : (size_t)(next - bytes);

        put(&f, bytes + at, end - at);
        at = end + 1;
        if (next != NULL && at < text.len && bytes[at] == '%') {
            put_str(&f, "%");
            at++;
        } else if (next != NULL) {
            at = format_clause(&f, args, at, &index);
        }
    }
    return f.has_failed ? f.error : text_value(&f.out);
}

static const struct cel_function functions[] = {
    {"(string).format(list(dyn)) -> string", format, &cel_cost_traverse, CEL_MIXED_ITEMS},
};

const struct cel_library cel_formatting = {functions, ARRAY_LEN(functions)};
