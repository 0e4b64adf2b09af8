#include "kube/object/json/json_select.h"

#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/view.h"

enum { STEPS_MAX = 64, NUMBER_TEXT_MAX = 32 };

/* ---- steps ----------------------------------------------------------------------------------- */

enum step_kind {
    STEP_MEMBER, /* .name, ['name'] */
    STEP_ALL,    /* .*, [*] */
    STEP_INDEX,  /* [0]; [-1] is the last; [2:] begins there */
    STEP_FILTER, /* [?(...)] */
};

enum step_operator {
    OP_EXISTS,
    OP_EQUAL,
    OP_NOT_EQUAL,
    OP_LESS,
    OP_LESS_EQUAL,
    OP_MORE,
    OP_MORE_EQUAL
};

struct step {
    enum step_kind kind;
    struct kvs_view name; /* of a member; may have backslashes */
    long index;
    struct kvs_view left; /* of a filter: a path below the item */
    enum step_operator how;
    struct kvs_view right; /* a literal, or a path that begins with @ */
};

static char char_at(struct kvs_view text, size_t at)
{
    return at < text.len ? ((const char *)text.data)[at] : '\0';
}

static struct kvs_view text_from(struct kvs_view text, size_t at)
{
    return view_make((const char *)text.data + at, text.len - at);
}

/* The offset of `end` outside quotes; text.len if it is not found. */
static size_t text_find(struct kvs_view text, const char *end)
{
    size_t len = strlen(end);
    char quote = '\0';

    for (size_t i = 0; i + len <= text.len; i++) {
        char c = char_at(text, i);

        if (quote != '\0') {
            i += c == '\\';
            quote = c == quote ? '\0' : quote;
        } else if (memcmp((const char *)text.data + i, end, len) == 0) {
            return i;
        } else if (c == '"' || c == '\'') {
            quote = c;
        }
    }
    return text.len;
}

static bool step_read_filter(struct kvs_view text, struct step *s)
{
    static const struct {
        const char *text;
        enum step_operator how;
    } operators[] = {{"==", OP_EQUAL},      {"!=", OP_NOT_EQUAL}, {"<=", OP_LESS_EQUAL},
                     {">=", OP_MORE_EQUAL}, {"<", OP_LESS},       {">", OP_MORE}};

    s->kind = STEP_FILTER;
    s->how = OP_EXISTS;
    s->left = view_trim(text, " ");
    for (size_t i = 0; i < ARRAY_LEN(operators); i++) {
        size_t at = text_find(text, operators[i].text);

        if (at < text.len) {
            s->how = operators[i].how;
            s->left = view_trim(view_make(text.data, at), " ");
            s->right = view_trim(text_from(text, at + strlen(operators[i].text)), " ");
            break;
        }
    }
    if (char_at(s->left, 0) != '@' || (s->how != OP_EXISTS && s->right.len == 0)) {
        return false;
    }
    s->left = text_from(s->left, 1);
    return true;
}

static bool is_quoted(struct kvs_view text)
{
    char quote = char_at(text, 0);

    return text.len >= 2 && (quote == '\'' || quote == '"') && char_at(text, text.len - 1) == quote;
}

static struct kvs_view unquoted(struct kvs_view text)
{
    return is_quoted(text) ? view_make((const char *)text.data + 1, text.len - 2) : text;
}

/* Parses the text between brackets. */
static bool step_read_inner(struct kvs_view text, struct step *s)
{
    char number[NUMBER_TEXT_MAX];
    char *end;

    if (view_equal_str(text, "*")) {
        s->kind = STEP_ALL;
        return true;
    }
    if (is_quoted(text)) {
        s->kind = STEP_MEMBER;
        s->name = unquoted(text);
        return true;
    }
    if (text.len >= 3 && char_at(text, 0) == '?' && char_at(text, 1) == '(') {
        return step_read_filter(view_make((const char *)text.data + 2, text.len - 3), s);
    }
    if (text.len == 0 || text.len >= sizeof number) {
        return false;
    }
    memcpy(number, text.data, text.len);
    number[text.len] = '\0';
    s->kind = STEP_INDEX;
    s->index = strtol(number, &end, 10);
    return *end == '\0' || *end == ':';
}

/* Takes the next step off the path. False if there is no valid one. */
static bool step_read(struct kvs_view *path, struct step *s)
{
    size_t len = 1;

    *s = (struct step){0};
    if (char_at(*path, 0) == '[') {
        bool is_filter = char_at(*path, 1) == '?';

        len = text_find(*path, is_filter ? ")]" : "]") + is_filter;
        if (len >= path->len ||
            !step_read_inner(view_trim(view_make((const char *)path->data + 1, len - 1), " "), s)) {
            return false;
        }
        *path = text_from(*path, len + 1);
        return true;
    }
    if (char_at(*path, 0) != '.') {
        return false;
    }
    while (len < path->len && char_at(*path, len) != '.' && char_at(*path, len) != '[') {
        len += char_at(*path, len) == '\\' && len + 1 < path->len ? 2 : 1;
    }
    s->name = view_make((const char *)path->data + 1, len - 1);
    s->kind = view_equal_str(s->name, "*") ? STEP_ALL : STEP_MEMBER;
    *path = text_from(*path, len);
    return s->name.len > 0;
}

bool kube_json_select_is_valid(struct kvs_view path)
{
    struct step s;
    size_t n = 0;

    while (path.len > 0) {
        if (++n > STEPS_MAX || !step_read(&path, &s) ||
            (s.kind == STEP_FILTER && s.left.len > 0 && !kube_json_select_is_valid(s.left))) {
            return false;
        }
    }
    return n > 0;
}

/* ---- values ---------------------------------------------------------------------------------- */

static yyjson_mut_val *select_from(yyjson_mut_val *value, struct kvs_view path, unsigned depth);

static int order_of(double a, double b)
{
    return (a > b) - (a < b);
}

/* False if the two are of different types. */
static bool compare_literal(yyjson_mut_val *value, struct kvs_view literal, int *ret_order)
{
    char number[NUMBER_TEXT_MAX];
    char *end;

    if (is_quoted(literal)) {
        *ret_order = view_compare(kube_json_str(value), unquoted(literal));
        return yyjson_mut_is_str(value);
    }
    if (yyjson_mut_is_bool(value)) {
        *ret_order = !view_equal_str(literal, yyjson_mut_get_bool(value) ? "true" : "false");
        return true;
    }
    if (!yyjson_mut_is_num(value) || literal.len == 0 || literal.len >= sizeof number) {
        return false;
    }
    memcpy(number, literal.data, literal.len);
    number[literal.len] = '\0';
    *ret_order = order_of(yyjson_mut_get_num(value), strtod(number, &end));
    return *end == '\0';
}

static bool filter_takes(const struct step *s, yyjson_mut_val *item, unsigned depth)
{
    yyjson_mut_val *left = select_from(item, s->left, depth);
    int order = 0;

    if (left == NULL || s->how == OP_EXISTS) {
        return left != NULL;
    }
    if (char_at(s->right, 0) == '@') {
        yyjson_mut_val *right = select_from(item, text_from(s->right, 1), depth);

        return right != NULL && kube_json_equal(left, right) == (s->how == OP_EQUAL);
    }
    if (!compare_literal(left, s->right, &order)) {
        return s->how == OP_NOT_EQUAL;
    }
    switch (s->how) {
    case OP_EQUAL:
        return order == 0;
    case OP_NOT_EQUAL:
        return order != 0;
    case OP_LESS:
        return order < 0;
    case OP_LESS_EQUAL:
        return order <= 0;
    case OP_MORE:
        return order > 0;
    case OP_MORE_EQUAL:
        return order >= 0;
    case OP_EXISTS:
        break;
    }
    return true;
}

/* The first of the items, or members, below which the rest of the path finds something. */
static yyjson_mut_val *
select_among(const struct step *s, yyjson_mut_val *value, struct kvs_view rest, unsigned depth)
{
    size_t n = yyjson_mut_is_ctn(value) ? unsafe_yyjson_get_len(value) : 0;
    yyjson_mut_arr_iter items = yyjson_mut_arr_iter_with(value);
    yyjson_mut_obj_iter members = yyjson_mut_obj_iter_with(value);

    for (size_t i = 0; i < n; i++) {
        yyjson_mut_val *item =
            yyjson_mut_is_arr(value)
                ? yyjson_mut_arr_iter_next(&items)
                : yyjson_mut_obj_iter_get_val(yyjson_mut_obj_iter_next(&members));
        yyjson_mut_val *found = s->kind == STEP_FILTER && !filter_takes(s, item, depth)
                                    ? NULL
                                    : select_from(item, rest, depth);

        if (found != NULL) {
            return found;
        }
    }
    return NULL;
}

/* A member whose name may be written with backslashes. */
static yyjson_mut_val *select_member(yyjson_mut_val *value, struct kvs_view name)
{
    char plain[256];
    size_t n = 0;

    if (name.len > sizeof plain || memchr(name.data, '\\', name.len) == NULL) {
        return kube_json_get_view(value, name);
    }
    for (size_t i = 0; i < name.len; i++) {
        i += char_at(name, i) == '\\' && i + 1 < name.len;
        plain[n++] = char_at(name, i);
    }
    return kube_json_get_view(value, view_make(plain, n));
}

static yyjson_mut_val *select_index(yyjson_mut_val *value, long index)
{
    long n = (long)yyjson_mut_arr_size(value);

    index += index < 0 ? n : 0;
    return index < 0 || index >= n ? NULL : yyjson_mut_arr_get(value, (size_t)index);
}

static yyjson_mut_val *select_from(yyjson_mut_val *value, struct kvs_view path, unsigned depth)
{
    struct step s;

    while (value != NULL && path.len > 0) {
        if (++depth > STEPS_MAX || !step_read(&path, &s)) {
            return NULL;
        }
        if (s.kind == STEP_ALL || s.kind == STEP_FILTER) {
            return select_among(&s, value, path, depth);
        }
        value = s.kind == STEP_MEMBER ? select_member(value, s.name) : select_index(value, s.index);
    }
    return value;
}

yyjson_mut_val *kube_json_select(yyjson_mut_val *value, struct kvs_view path)
{
    return kube_json_select_is_valid(path) ? select_from(value, path, 0) : NULL;
}
