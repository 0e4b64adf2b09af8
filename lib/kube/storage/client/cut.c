#include "kube/storage/client/cut.h"

#include <string.h>

#include "base/view.h"

void cut_init(struct cut *c, enum cut_mode mode, size_t item_max)
{
    *c = (struct cut){.mode = mode, .item_max = item_max};
    buf_init(&c->item);
    buf_init(&c->frame);
}

void cut_fini(struct cut *c)
{
    buf_fini(&c->item);
    buf_fini(&c->frame);
}

void cut_reset(struct cut *c)
{
    enum cut_mode mode = c->mode;
    size_t item_max = c->item_max;

    cut_fini(c);
    cut_init(c, mode, item_max);
}

/* Where an object opens: does it go by itself? */
static bool cut_begins(const struct cut *c)
{
    return c->mode == CUT_LIST ? c->depth == 2 && c->in_array : c->depth == 1;
}

static unsigned cut_item_depth(const struct cut *c)
{
    return c->mode == CUT_LIST ? 2 : 1;
}

/* Inside a string: how many bytes up to its end or that of the data. */
static size_t cut_string(struct cut *c, const char *at, size_t len)
{
    size_t i = 0;

    for (; i < len; i++) {
        if (c->escaped) {
            c->escaped = false;
        } else if (at[i] == '\\') {
            c->escaped = true;
        } else if (at[i] == '"') {
            c->in_string = false;
            return i + 1;
        }
    }
    return i;
}

static enum cut_result cut_open(struct cut *c, char bracket)
{
    if (bracket == '{' && !c->in_item && cut_begins(c)) {
        if (c->item.len > 0) {
            return CUT_MALFORMED; /* a second object in one event */
        }
        c->in_item = true;
    }
    if (c->depth == 1) {
        c->in_array = bracket == '[';
    }
    c->depth++;
    return CUT_MORE;
}

/* Appends `len` bytes to where they belong. */
static enum cut_result cut_keep(struct cut *c, const char *at, size_t len)
{
    struct buf *to = c->in_item ? &c->item : &c->frame;

    if (len > c->item_max - to->len) {
        return CUT_TOO_LONG;
    }
    buf_append(to, at, len);
    return to->failed ? CUT_NOMEM : CUT_MORE;
}

/* A bracket has closed, and is kept. */
static enum cut_result cut_closed(struct cut *c)
{
    if (c->in_item && c->depth == cut_item_depth(c)) {
        c->in_item = false;
        return c->mode == CUT_LIST ? CUT_ITEM : cut_keep(c, "0", 1);
    }
    return c->depth == 0 ? CUT_END : CUT_MORE;
}

/* One character outside of strings. */
static enum cut_result cut_char(struct cut *c, char ch)
{
    bool closes = ch == '}' || ch == ']';
    enum cut_result result = CUT_MORE;

    if (ch == '{' || ch == '[') {
        result = cut_open(c, ch);
    } else if (closes) {
        if (c->depth == 0) {
            return CUT_MALFORMED;
        }
        c->depth--;
    } else if (ch == '"') {
        c->in_string = true;
    } else if (!c->in_item && (ch == '\n' || (ch == ',' && c->depth == 2 && c->in_array))) {
        return CUT_MORE; /* between objects */
    }
    if (result == CUT_MORE) {
        result = cut_keep(c, &ch, 1);
    }
    return result == CUT_MORE && closes ? cut_closed(c) : result;
}

/* Inside an object: how many bytes up to its closing bracket or the end of the data. */
static size_t cut_inside(struct cut *c, const char *at, size_t len)
{
    size_t i = 0;

    while (c->in_item && i < len) {
        char ch = at[i];

        if (ch == '}' || ch == ']') {
            if (c->depth == cut_item_depth(c) + 1) {
                break;
            }
            c->depth--;
        }
        c->depth += ch == '{' || ch == '[';
        i++;
        if (ch == '"') {
            c->in_string = true;
            i += cut_string(c, at + i, len - i);
        }
    }
    return i;
}

static void cut_forget(struct cut *c)
{
    c->done = false;
    buf_clear(&c->item);
    if (c->depth == 0) {
        buf_clear(&c->frame);
    }
}

enum cut_result cut_next(struct cut *c, struct kvs_view *data)
{
    const char *at = data->data;
    size_t left = data->len;
    enum cut_result result = CUT_MORE;

    if (c->done) {
        cut_forget(c);
    }
    while (left > 0 && result == CUT_MORE) {
        size_t n = c->in_string ? cut_string(c, at, left) : cut_inside(c, at, left);

        if (n > 0) {
            result = cut_keep(c, at, n);
        } else {
            result = cut_char(c, *at);
            n = 1;
        }
        at += n;
        left -= n;
    }
    c->done = result == CUT_ITEM || result == CUT_END;
    *data = view_make(at, left);
    return result;
}
