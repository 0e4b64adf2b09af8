#include "kube/node/kubelet/pod/env_file.h"

#include <string.h>

#include "base/view.h"

#define BLANK " \t\r"

/* The text before `end`, or all of it. */
static struct kvs_view before(struct kvs_view text, char end)
{
    const char *found = text.len > 0 ? memchr(text.data, end, text.len) : NULL;

    return found != NULL ? view_between(text.data, found) : text;
}

static struct kvs_view take_line(struct kvs_view *text)
{
    struct kvs_view line = before(*text, '\n');

    *text = view_skip(*text, line.len + (line.len < text->len));
    return view_trim(line, BLANK);
}

static bool says_nothing(struct kvs_view line)
{
    return line.len == 0 || view_starts_with(line, "#");
}

static bool take_value(struct kvs_view *text, struct kvs_view *ret_value)
{
    if (view_starts_with(*text, " ") || view_starts_with(*text, "\t")) { /* empty, as in a shell */
        *ret_value = view_make(take_line(text).data, 0);
        return true;
    }
    if (!view_cut_prefix(*text, "'", text)) {
        *ret_value = take_line(text);
        return !view_starts_with(*ret_value, "\"") && !view_ends_with(*ret_value, "\\");
    }
    *ret_value = before(*text, '\'');
    if (ret_value->len == text->len) {
        return false;
    }
    *text = view_skip(*text, ret_value->len + 1);
    return says_nothing(take_line(text));
}

bool kubelet_env_file_find(struct kvs_view text, struct kvs_view key, struct kvs_view *ret_value)
{
    while (text.len > 0) {
        const char *end = (const char *)text.data + text.len;
        struct kvs_view line = take_line(&text);
        struct kvs_view name = before(line, '=');
        struct kvs_view value;

        if (says_nothing(line)) {
            continue;
        }
        *ret_value = line;
        if (name.len == 0 || name.len == line.len || view_trim(name, BLANK).len != name.len) {
            return false;
        }
        text = view_between((const char *)name.data + name.len + 1, end);
        if (!take_value(&text, &value)) {
            return false;
        }
        if (view_equal(name, key)) {
            *ret_value = value;
            return true;
        }
    }
    *ret_value = view_make(NULL, 0);
    return true;
}
