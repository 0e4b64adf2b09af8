/* The path is read while it is followed: each step turns a list of values into the next one. */
#include "kube/object/json/json_select.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "base/view.h"

enum {
    WORK_MAX = 4 * 1000 * 1000, /* values and bytes of the path: each union can double the list */
    NESTING_MAX = 4,
};

struct walk {
    size_t work;
    unsigned nesting;
};

/* Most lists have one value, and need no memory. */
struct values {
    size_t n;
    yyjson_mut_val *first;
    struct buf more;
};

static bool follow(struct walk *w, struct kvs_view path, struct values *values);

/* ---- lists of values ------------------------------------------------------------------------- */

static bool walk_spend(struct walk *w, size_t work)
{
    w->work += work;
    return w->work <= WORK_MAX;
}

/* `first` NULL: an empty list. */
static void values_init(struct values *v, yyjson_mut_val *first)
{
    v->n = first != NULL;
    v->first = first;
    buf_init(&v->more);
}

static bool values_add(struct walk *w, struct values *v, yyjson_mut_val *value)
{
    if (v->n++ == 0) {
        v->first = value;
    } else {
        buf_append(&v->more, &value, sizeof(yyjson_mut_val *));
    }
    return !v->more.failed && walk_spend(w, 1);
}

static yyjson_mut_val *values_at(const struct values *v, size_t i)
{
    const size_t size = sizeof(yyjson_mut_val *);
    yyjson_mut_val *value = v->first;

    if (i > 0) {
        memcpy(&value, v->more.data + (i - 1) * size, size);
    }
    return value;
}

/* ---- text ------------------------------------------------------------------------------------ */

static char char_at(struct kvs_view text, size_t at)
{
    return at < text.len ? ((const char *)text.data)[at] : '\0';
}

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static struct kvs_view take(struct kvs_view *text, size_t len)
{
    struct kvs_view taken = view_make(text->data, len);

    *text = view_skip(*text, len);
    return taken;
}

/* Takes the text before the first of `ends` that has no backslash. */
static struct kvs_view take_until(struct kvs_view *text, const char *ends)
{
    size_t len = 0;

    while (len < text->len && !is_one_of(char_at(*text, len), ends)) {
        len += char_at(*text, len) == '\\' && len + 1 < text->len ? 2 : 1;
    }
    return take(text, len);
}

static bool take_word(struct kvs_view *text, const char *word)
{
    return view_cut_prefix(*text, word, text);
}

static bool take_quoted(struct kvs_view *text, struct kvs_view *ret_inner)
{
    const char *quote = char_at(*text, 0) == '"' ? "\"" : "'";

    if (!take_word(text, quote)) {
        return false;
    }
    *ret_inner = take_until(text, quote);
    return take_word(text, quote);
}

/* True if all of the text is a number in that base. */
static bool read_integer(struct kvs_view text, int base, int64_t *ret_number)
{
    char digits[32] = "";
    char *end;

    if (text.len == 0 || text.len >= sizeof digits) {
        return false;
    }
    memcpy(digits, text.data, text.len);
    errno = 0;
    *ret_number = strtoll(digits, &end, base);
    return errno == 0 && end == digits + text.len;
}

/* Takes what follows a backslash in one of Go's strings, and appends its meaning. */
static bool take_escape(struct kvs_view *text, struct buf *to)
{
    static const char letters[] = "abfnrtv\\'\"";
    static const char meanings[] = "\a\b\f\n\r\t\v\\'\"";
    char c = char_at(*text, 0);
    size_t len = take_word(text, "x") ? 2 : take_word(text, "u") ? 4 : take_word(text, "U") ? 8 : 3;
    char bytes[4];
    int64_t code;

    if (is_one_of(c, letters)) {
        buf_append(to, &meanings[strchr(letters, c) - letters], take(text, 1).len);
        return true;
    }
    if (text->len < len || !read_integer(take(text, len), len == 3 ? 8 : 16, &code) ||
        !utf8_can_encode((uint32_t)code)) {
        return false;
    }
    bytes[0] = (char)code;
    buf_append(to, bytes, len < 4 ? 1 : utf8_put(bytes, (uint32_t)code));
    return true;
}

/* Resolves the backslashes of a string, or drops those of a name. `text` may then be in `room`. */
static bool unescape(struct kvs_view *text, bool is_string, struct buf *room)
{
    if (text->len == 0 || memchr(text->data, '\\', text->len) == NULL) {
        return true;
    }
    while (text->len > 0) {
        if (!take_word(text, "\\")) {
            buf_append_view(room, take(text, 1));
        } else if (is_string && !take_escape(text, room)) {
            return false;
        }
    }
    *text = room->len == 0 ? VIEW_LITERAL("") : buf_view(room);
    return !room->failed;
}

/* ---- members --------------------------------------------------------------------------------- */

static bool for_children(struct walk *w,
                         struct values *out,
                         yyjson_mut_val *value,
                         bool (*add)(struct walk *w, struct values *out, yyjson_mut_val *child))
{
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(value);
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);
    yyjson_mut_val *next;
    bool ok = true;

    while (ok && (next = yyjson_mut_arr_iter_next(&items)) != NULL) {
        ok = add(w, out, next);
    }
    while (ok && (next = yyjson_mut_obj_iter_next(&members)) != NULL) {
        ok = add(w, out, yyjson_mut_obj_iter_get_val(next));
    }
    return ok;
}

/* "..": the value and everything below it that has parts. To Go, a string has parts. */
static bool add_descendants(struct walk *w, struct values *out, yyjson_mut_val *value)
{
    if (!(yyjson_mut_is_ctn(value) || yyjson_mut_is_str(value)) || yyjson_mut_get_len(value) == 0) {
        return walk_spend(w, 1);
    }
    return values_add(w, out, value) && for_children(w, out, value, add_descendants);
}

static bool
step_member(struct walk *w, struct kvs_view *path, const struct values *in, struct values *out)
{
    struct kvs_view name = take_until(path, ".[], \t\r\n$@{}");
    bool is_any = view_equal_str(name, "*");
    BUF(room);
    bool ok;

    ok = unescape(&name, false, &room);
    for (size_t i = 0; ok && i < in->n; i++) {
        yyjson_mut_val *value = values_at(in, i);
        yyjson_mut_val *member = kube_json_get_view(value, name);

        ok = walk_spend(w, yyjson_mut_obj_size(value)) &&
             (is_any ? for_children(w, out, value, values_add)
                     : member == NULL || values_add(w, out, member));
    }
    return ok;
}

/* ---- brackets -------------------------------------------------------------------------------- */

struct slice {
    int64_t begin;
    int64_t end; /* INT64_MAX: that of the list */
    int64_t stride;
    bool is_index;
};

static bool slice_read(struct kvs_view text, struct slice *s)
{
    int64_t *const parts[] = {&s->begin, &s->end, &s->stride};

    *s = (struct slice){.end = INT64_MAX, .stride = 1};
    if (view_equal_str(text, "*")) {
        return true;
    }
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        struct kvs_view part = take_until(&text, ":");

        if (part.len > 0 && !read_integer(part, 10, parts[i])) {
            return false;
        }
        if (!take_word(&text, ":")) {
            s->is_index = i == 0;
            return s->begin < INT64_MAX && s->stride > 0;
        }
    }
    return false;
}

static bool
step_slice(struct walk *w, const struct slice *s, const struct values *in, struct values *out)
{
    bool ok = true;

    for (size_t i = 0; ok && i < in->n; i++) {
        yyjson_mut_val *list = values_at(in, i);
        yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(list);
        int64_t n = (int64_t)yyjson_mut_arr_size(list);
        int64_t begin = s->begin + (s->begin < 0 ? n : 0);
        int64_t end = s->end == INT64_MAX ? n : s->end + (s->end < 0 ? n : 0);

        if (yyjson_mut_is_null(list)) {
            continue;
        }
        end = s->is_index ? begin + 1 : end;
        if (begin == end) { /* Kubernetes does not look at the lists after this one */
            return yyjson_mut_is_arr(list);
        }
        ok = begin >= 0 && begin < end && end <= n && walk_spend(w, (size_t)end);
        for (int64_t at = 0; ok && at < end; at++) {
            yyjson_mut_val *item = yyjson_mut_arr_iter_next(&items);

            ok = at < begin || (at - begin) % s->stride != 0 || values_add(w, out, item);
        }
    }
    return ok;
}

/* ['a.b'] is the same as .a.b */
static bool
step_quoted(struct walk *w, struct kvs_view path, const struct values *in, struct values *out)
{
    struct values found;
    bool ok;

    values_init(&found, NULL);
    ok = step_member(w, &path, in, &found) && follow(w, path, &found);
    for (size_t i = 0; ok && i < found.n; i++) {
        ok = values_add(w, out, values_at(&found, i));
    }
    buf_fini(&found.more);
    return ok;
}

static bool
step_union(struct walk *w, struct kvs_view *path, const struct values *in, struct values *out)
{
    bool ok;

    do {
        struct kvs_view part = view_trim(take_until(path, ",]"), " ");
        struct kvs_view name;
        struct slice slice;

        ok = slice_read(part, &slice)
                 ? step_slice(w, &slice, in, out)
                 : take_quoted(&part, &name) && part.len == 0 && step_quoted(w, name, in, out);
        ok = ok && walk_spend(w, in->n);
    } while (ok && take_word(path, ","));
    return ok && take_word(path, "]");
}

/* ---- filters --------------------------------------------------------------------------------- */

enum { LESS = 1, EQUAL = 2, GREATER = 4 };

struct operand {
    struct kvs_view path; /* empty: it is a literal */
    yyjson_mut_val literal;
    struct buf room;
};

struct filter {
    struct operand left;
    struct operand right;
    unsigned orders; /* that pass; 0: the left side only has to exist */
};

static bool operand_read_number(struct operand *o, struct kvs_view text)
{
    int64_t number;
    char *end;

    if (read_integer(text, 10, &number)) {
        return yyjson_mut_set_sint(&o->literal, number);
    }
    buf_append_view(&o->room, text);
    buf_append_u8(&o->room, 0);
    return !o->room.failed &&
           yyjson_mut_set_real(&o->literal, strtod((const char *)o->room.data, &end)) &&
           *end == '\0';
}

/* Takes the operand off the path. */
static bool operand_read(struct walk *w, struct operand *o, struct kvs_view *path)
{
    static const char ends[] = "!<>=)";
    struct kvs_view text;
    struct values none;

    *path = view_trim(*path, " ");
    if (is_one_of(char_at(*path, 0), "'\"")) {
        return take_quoted(path, &text) && view_trim(take_until(path, ends), " ").len == 0 &&
               unescape(&text, true, &o->room) &&
               yyjson_mut_set_strn(&o->literal, text.data, text.len);
    }
    text = view_trim(take_until(path, ends), " ");
    if (view_equal_str(text, "true") || view_equal_str(text, "false")) {
        return yyjson_mut_set_bool(&o->literal, char_at(text, 0) == 't');
    }
    if (is_one_of(char_at(text, 0), "+-0123456789")) {
        return operand_read_number(o, text);
    }
    o->path = text;
    values_init(&none, NULL);
    return text.len > 0 && follow(w, text, &none);
}

static bool filter_read(struct walk *w, struct filter *f, struct kvs_view *path)
{
    static const struct {
        const char *text;
        unsigned orders;
    } operators[] = {{"==", EQUAL},        {"!=", LESS | GREATER},
                     {"<=", LESS | EQUAL}, {">=", GREATER | EQUAL},
                     {"<", LESS},          {">", GREATER}};

    if (!operand_read(w, &f->left, path)) {
        return false;
    }
    for (size_t i = 0; f->orders == 0 && i < ARRAY_LEN(operators); i++) {
        f->orders = take_word(path, operators[i].text) ? operators[i].orders : 0;
    }
    return (f->orders == 0 || operand_read(w, &f->right, path)) && take_word(path, ")]");
}

/* Returns how many values the operand has for the item; SIZE_MAX after an error. */
static size_t
operand_find(struct walk *w, struct operand *o, yyjson_mut_val *item, yyjson_mut_val **ret_first)
{
    struct values found;
    bool ok;

    values_init(&found, o->path.len == 0 ? &o->literal : item);
    ok = follow(w, o->path, &found);
    *ret_first = found.first;
    buf_fini(&found.more);
    return ok ? found.n : SIZE_MAX;
}

static unsigned order_of(bool is_less, bool is_equal)
{
    return is_less ? LESS : is_equal ? EQUAL : GREATER;
}

/* 0 if the two cannot be compared. As in Go, an integer and a fraction cannot. */
static unsigned filter_compare(const struct filter *f, yyjson_mut_val *a, yyjson_mut_val *b)
{
    if (yyjson_mut_is_str(a) && yyjson_mut_is_str(b)) {
        int order = view_compare(kube_json_str(a), kube_json_str(b));

        return order_of(order < 0, order == 0);
    }
    if (yyjson_mut_is_int(a) && yyjson_mut_is_int(b)) {
        return order_of(yyjson_mut_get_sint(a) < yyjson_mut_get_sint(b),
                        yyjson_mut_get_sint(a) == yyjson_mut_get_sint(b));
    }
    if (yyjson_mut_is_real(a) && yyjson_mut_is_real(b)) {
        return order_of(yyjson_mut_get_real(a) < yyjson_mut_get_real(b),
                        yyjson_mut_get_real(a) == yyjson_mut_get_real(b));
    }
    if (yyjson_mut_is_bool(a) && yyjson_mut_is_bool(b) &&
        (f->orders == EQUAL || f->orders == (LESS | GREATER))) {
        return order_of(false, yyjson_mut_get_bool(a) == yyjson_mut_get_bool(b));
    }
    return 0;
}

/* Adds the item if it passes. */
static bool filter_add(struct walk *w, struct filter *f, yyjson_mut_val *item, struct values *out)
{
    yyjson_mut_val *left;
    yyjson_mut_val *right = NULL;
    size_t n = operand_find(w, &f->left, item, &left);
    unsigned order;

    if (f->orders == 0) { /* Kubernetes takes an error for a value here */
        return n == 0 || values_add(w, out, item);
    }
    n = n == 1 ? operand_find(w, &f->right, item, &right) : n;
    if (n != 1) {
        return n == 0;
    }
    order = filter_compare(f, left, right);
    return order != 0 && walk_spend(w, kube_json_str(left).len) &&
           ((order & f->orders) == 0 || values_add(w, out, item));
}

static bool
step_filter(struct walk *w, struct kvs_view *path, const struct values *in, struct values *out)
{
    struct filter f = {.orders = 0};
    bool ok;

    buf_init(&f.left.room);
    buf_init(&f.right.room);
    ok = filter_read(w, &f, path);
    for (size_t i = 0; ok && i < in->n; i++) {
        yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(values_at(in, i));
        yyjson_mut_val *item;

        ok = yyjson_mut_is_arr(values_at(in, i));
        while (ok && (item = yyjson_mut_arr_iter_next(&items)) != NULL) {
            ok = filter_add(w, &f, item, out);
        }
    }
    buf_fini(&f.left.room);
    buf_fini(&f.right.room);
    return ok;
}

/* ---- paths ----------------------------------------------------------------------------------- */

/* Takes one step off the path. */
static bool step(struct walk *w, struct kvs_view *path, const struct values *in, struct values *out)
{
    if (view_starts_with(*path, "..")) {
        unsigned char next = (unsigned char)char_at(*path, 2);
        bool ok = true;

        /* Before a name, the second dot stays as the start of that step. */
        *path = view_skip(*path, isalnum(next) || next == '_' || next >= 0x80 ? 1 : 2);
        for (size_t i = 0; ok && i < in->n; i++) {
            ok = add_descendants(w, out, values_at(in, i));
        }
        return ok;
    }
    if (take_word(path, ".")) {
        return step_member(w, path, in, out);
    }
    if (take_word(path, "[?(")) {
        return step_filter(w, path, in, out);
    }
    return take_word(path, "[") && step_union(w, path, in, out);
}

/* Replaces `values` by what the path finds below them. False after any error. */
static bool follow(struct walk *w, struct kvs_view path, struct values *values)
{
    bool ok = ++w->nesting <= NESTING_MAX && walk_spend(w, 1 + path.len);

    /* Kubernetes puts the path into the braces of a template, and uses its first result. */
    while (ok && path.len > 0 && char_at(path, 0) != '}') {
        struct values next;

        if (is_one_of(char_at(path, 0), " @$")) {
            path = view_skip(path, 1);
            continue;
        }
        values_init(&next, NULL);
        ok = step(w, &path, values, &next);
        buf_fini(&values->more);
        *values = next;
    }
    w->nesting--;
    return ok;
}

yyjson_mut_val *kube_json_select(yyjson_mut_val *value, struct kvs_view path)
{
    struct walk w = {0};
    struct values found;
    bool ok;

    values_init(&found, value);
    ok = path.len > 0 && follow(&w, path, &found);
    buf_fini(&found.more);
    return ok ? found.first : NULL;
}
