#include "rpc/http_request.h"

#include <string.h>

#include "base/view.h"

static bool is_word(struct kvs_view text)
{
    const unsigned char *at = text.data;

    for (size_t i = 0; i < text.len; i++) {
        if (at[i] <= ' ' || at[i] == 0x7f) {
            return false;
        }
    }
    return text.len > 0;
}

bool http_is_one_line(struct kvs_view text)
{
    return text.len == 0 ||
           (memchr(text.data, '\n', text.len) == NULL && memchr(text.data, '\r', text.len) == NULL);
}

bool http_request_begin(struct buf *to,
                        struct kvs_view method,
                        struct kvs_view path,
                        const struct net_addr *target)
{
    char host[NET_TEXT_MAX];

    if (!is_word(method) || !is_word(path) || !http_is_one_line(view_str(target->host))) {
        return false;
    }
    buf_append_view(to, method);
    buf_append_str(to, " ");
    buf_append_view(to, path);
    buf_printf(to, " HTTP/1.1\r\nHost: %s\r\n", net_addr_text(target, host));
    return true;
}

bool http_request_field(struct buf *to, struct kvs_view name, struct kvs_view value)
{
    if (!is_word(name) || !http_is_one_line(value)) {
        return false;
    }
    buf_append_view(to, name);
    buf_append_str(to, ": ");
    buf_append_view(to, value);
    buf_append_str(to, "\r\n");
    return true;
}
