#include "kube/api/users/exchange.h"

#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "kube/object/text/url.h"

/* Colons inside brackets belong to an IPv6 address. */
static bool host_has_port(struct kvs_view host)
{
    const char *at = host.data;
    size_t i = host.len;

    while (i > 0 && at[i - 1] != ':' && at[i - 1] != ']') {
        i--;
    }
    return i > 0 && at[i - 1] == ':';
}

int api_exchange_target(struct kvs_view url, struct net_addr *ret_target, struct kvs_view *ret_path)
{
    struct kube_url parts;
    char where[NET_TEXT_MAX];
    const char *end;
    BUF(why);
    bool ok;

    ok = kube_url_parse(url, &parts, &why);
    if (!ok || parts.host.len == 0 || parts.host.len + 16 > sizeof where) {
        return KVS_E_INVALID;
    }
    (void)snprintf(where, sizeof where, "https://%.*s%s", (int)parts.host.len,
                   (const char *)parts.host.data, host_has_port(parts.host) ? "" : ":443");
    end = (const char *)parts.host.data + parts.host.len;
    *ret_path = parts.path.len == 0
                    ? VIEW_LITERAL("/")
                    : view_make(end, (size_t)((const char *)url.data + url.len - end));
    return net_addr_parse(where, ret_target) != 0 ? KVS_E_INVALID : 0;
}

void api_exchange_clean_path(char *path)
{
    size_t kept = 0;

    for (const char *at = path; *at != '\0';) {
        struct kvs_view segment = view_make(at + 1, strcspn(at + 1, "/"));

        at += segment.len + 1;
        if (view_equal_str(segment, "..")) {
            const char *slash = memrchr(path, '/', kept);

            kept = slash == NULL ? 0 : (size_t)(slash - path);
        } else if (segment.len > 0 && !view_equal_str(segment, ".")) {
            path[kept++] = '/';
            memmove(path + kept, segment.data, segment.len);
            kept += segment.len;
        }
    }
    path[kept == 0 ? 1 : kept] = '\0';
}

int api_exchange_path(const char *prefix,
                      char ret_path[API_EXCHANGE_PATH_BYTES],
                      struct kvs_error *error)
{
    bool fits = path_format(ret_path, API_EXCHANGE_PATH_BYTES, "/%s", prefix);

    if (!fits) {
        return error_set(error, KVS_E_INVALID,
                         "the path of a webhook's server is longer than %d bytes: %.40s...",
                         API_EXCHANGE_PATH_BYTES - 2, prefix);
    }
    api_exchange_clean_path(ret_path);
    return 0;
}
