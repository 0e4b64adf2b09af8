#include "kube/object/meta/go_value.h"

#include <ctype.h>
#include <string.h>

#include "base/view.h"

enum { DEPTH_MAX = 8 };

struct reader {
    const char *at;
    const char *end;
    struct buf *out;
};

static bool take(struct reader *r, const char *text)
{
    bool found = view_starts_with(view_between(r->at, r->end), text);

    r->at += found ? strlen(text) : 0;
    return found;
}

static struct kvs_view take_until(struct reader *r, const char *stops)
{
    const char *from = r->at;

    while (r->at < r->end && strchr(stops, *r->at) == NULL) {
        r->at++;
    }
    return view_between(from, r->at);
}

static bool convert_string(struct reader *r)
{
    const char *from = r->at;

    if (!take(r, "\"")) {
        return false;
    }
    while (r->at + 1 < r->end && *r->at != '"') {
        r->at += *r->at == '\\' ? 2 : 1;
    }
    if (!take(r, "\"")) {
        return false;
    }
    buf_append_view(r->out, view_between(from, r->at));
    return true;
}

/* Versioned types have JSON names; internal ones keep Go's. */
static void convert_name(struct reader *r, bool is_versioned)
{
    struct kvs_view name = take_until(r, ":");
    const unsigned char *p = name.data;
    bool is_initial = is_versioned;

    buf_append_u8(r->out, '"');
    for (size_t i = 0; i < name.len; i++) {
        is_initial =
            is_initial && isupper(p[i]) && (i == 0 || i + 1 == name.len || isupper(p[i + 1]));
        buf_append_u8(r->out, is_initial ? (uint8_t)tolower(p[i]) : p[i]);
    }
    buf_append_u8(r->out, '"');
}

static bool convert(struct reader *r, unsigned depth);

/* NOLINTNEXTLINE(misc-no-recursion) */
static bool convert_members(struct reader *r, struct kvs_view type, unsigned depth)
{
    bool is_list = view_starts_with(type, "[]");
    bool is_versioned = view_starts_with(type, "v1.");
    size_t first;

    buf_append_u8(r->out, is_list ? '[' : '{');
    first = r->out->len;
    while (!take(r, "}")) {
        size_t start = r->out->len;

        buf_append_str(r->out, start == first ? "" : ",");
        if (!is_list && !convert_string(r)) {
            convert_name(r, is_versioned);
        }
        buf_append_str(r->out, is_list ? "" : ":");
        if ((!is_list && !take(r, ":")) || !convert(r, depth + 1)) {
            return false;
        }
        if (is_versioned && r->at[-1] == ')' && !r->out->failed) { /* nil, and omitempty */
            r->out->len = start;
        }
        (void)take(r, ", ");
    }
    buf_append_u8(r->out, is_list ? ']' : '}');
    return true;
}

static bool convert(struct reader *r, unsigned depth) /* NOLINT(misc-no-recursion) */
{
    struct kvs_view word;

    if (r->at < r->end && *r->at == '"') {
        return convert_string(r);
    }
    if (take(r, "intstr.IntOrString{Type:1, IntVal:0, StrVal:")) {
        return convert_string(r) && take(r, "}");
    }
    if (take(r, "intstr.IntOrString{Type:0, IntVal:")) {
        buf_append_view(r->out, take_until(r, ","));
        return take(r, ", StrVal:\"\"}");
    }
    (void)take(r, "(*");
    word = take_until(r, "\"{(,}");
    if (word.len == 0 || depth == DEPTH_MAX) {
        return false;
    }
    if (take(r, "{")) {
        return !view_equal_str(word, "[") && convert_members(r, word, depth);
    }
    buf_append_view(r->out, take(r, "(nil)") || view_equal_str(word, "<nil>") ? view_str("null")
                            : view_equal_str(word, "0x0")                     ? view_str("0")
                                                                              : word);
    return true;
}

void kube_go_value_to_json(struct kvs_view text, struct buf *out)
{
    struct reader r = {.at = text.data, .out = out};
    size_t start = out->len;

    if (text.len == 0) {
        return;
    }
    r.end = r.at + text.len;
    if ((!convert(&r, 0) || r.at != r.end) && !out->failed) {
        out->len = start;
        buf_append_view(out, text);
    }
}
