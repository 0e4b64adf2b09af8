#include "kube/object/cel/field_path.h"

#include <string.h>

#include "base/view.h"

/* Reads 'name'] into `name`. NULL if it is malformed, else what follows. */
static const char *read_quoted(const char *at, const char *end, struct buf *name)
{
    static const char escapes[] = "abfnrtv'\\";
    static const char meanings[] = "\a\b\f\n\r\t\v'\\";

    if (at == end || *at++ != '\'') {
        return NULL;
    }
    for (; at < end && *at != '\''; at++) {
        char c = *at;

        if (c == '\\') {
            const char *escape = ++at == end ? NULL : memchr(escapes, *at, sizeof escapes - 1);

            if (escape == NULL) {
                return NULL;
            }
            c = meanings[escape - escapes];
        }
        buf_append_u8(name, (uint8_t)c);
    }
    return end - at >= 2 && at[1] == ']' ? at + 2 : NULL;
}

/* Reads .name or ['name']. NULL if it is neither, else what follows. */
static const char *read_step(const char *at, const char *end, struct buf *name)
{
    const char *from = at + 1;

    if (*at != '.') {
        return *at == '[' ? read_quoted(from, end, name) : NULL;
    }
    at = from;
    while (at < end && *at != '.' && *at != '[' && *at != ']') {
        at++;
    }
    buf_append(name, from, (size_t)(at - from));
    return at == from ? NULL : at;
}

bool kube_cel_field_path(const struct kube_node *node, struct kvs_view path, struct buf *to)
{
    const char *at = path.len == 0 ? "" : path.data;
    const char *end = at + path.len;
    BUF(name);

    while (node != NULL && at != NULL && at < end) {
        bool is_named = node->n_members > 0;

        buf_clear(&name);
        at = read_step(at, end, &name);
        to->failed = to->failed || name.failed;
        buf_append_str(to, is_named ? "." : "[");
        buf_append_view(to, buf_view(&name));
        buf_append_str(to, is_named ? "" : "]");
        node = is_named ? kube_node_member(node, buf_view(&name)) : node->values;
    }
    return node != NULL && at != NULL;
}
