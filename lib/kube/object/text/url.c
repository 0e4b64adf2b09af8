#include "kube/object/text/url.h"

#include <string.h>

#include "base/view.h"
#include "kube/object/text/quote.h"

/* Cuts `text` at the first `c`, which is dropped; `ret_rest` is what follows. False if there is
 * none. */
static bool url_cut(struct kvs_view *text, char c, struct kvs_view *ret_rest)
{
    const char *start = text->data;
    const char *at = text->len == 0 ? NULL : memchr(start, c, text->len);

    if (at == NULL) {
        *ret_rest = view_make("", 0);
        return false;
    }
    *ret_rest = view_make(at + 1, text->len - (size_t)(at + 1 - start));
    text->len = (size_t)(at - start);
    return true;
}

static bool url_is_alpha(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

static bool url_is_digit(char c)
{
    return c >= '0' && c <= '9';
}

static bool url_is_hex(char c)
{
    return url_is_digit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}

/* Takes "https:" off; text that cannot begin with a scheme has none. */
static bool url_take_scheme(struct kvs_view *rest, struct kube_url *url, struct buf *why)
{
    const char *p = rest->data;

    for (size_t i = 0; i < rest->len; i++) {
        if (p[i] == ':') {
            if (i == 0) {
                buf_append_str(why, "missing protocol scheme");
                return false;
            }
            url->scheme = view_make(p, i);
            *rest = view_make(p + i + 1, rest->len - i - 1);
            return true;
        }
        if (!url_is_alpha(p[i]) &&
            (i == 0 || (!url_is_digit(p[i]) && strchr("+-.", p[i]) == NULL))) {
            return true;
        }
    }
    return true;
}

static bool url_check_port(struct kvs_view host, struct buf *why)
{
    const char *p = host.data;
    size_t at = host.len;

    while (at > 0 && p[at - 1] != ':' && p[at - 1] != ']') {
        at--;
    }
    if (at == 0 || p[at - 1] == ']') {
        return true;
    }
    for (size_t i = at; i < host.len; i++) {
        if (!url_is_digit(p[i])) {
            buf_append_str(why, "invalid port ");
            kube_quote(why, view_make(p + at - 1, host.len - at + 1));
            buf_append_str(why, " after host");
            return false;
        }
    }
    return true;
}

static bool url_check_host(struct kvs_view host, struct buf *why)
{
    const char *p = host.data;

    if (view_starts_with(host, "[") && memchr(p, ']', host.len) == NULL) {
        buf_append_str(why, "missing ']' in host");
        return false;
    }
    if (!url_check_port(host, why)) {
        return false;
    }
    for (size_t i = 0; i < host.len; i++) {
        if (strchr(" \\^`{|}", p[i]) != NULL) {
            buf_append_str(why, "invalid character ");
            kube_quote(why, view_make(p + i, 1));
            buf_append_str(why, " in host name");
            return false;
        }
    }
    return true;
}

static bool url_check_escapes(struct kvs_view text, struct buf *why)
{
    enum { ESCAPE = 3 };
    const char *p = text.data;

    for (size_t i = 0; i < text.len; i++) {
        size_t left = text.len - i;

        if (p[i] == '%' && (left < ESCAPE || !url_is_hex(p[i + 1]) || !url_is_hex(p[i + 2]))) {
            buf_append_str(why, "invalid URL escape ");
            kube_quote(why, view_make(p + i, left < ESCAPE ? left : ESCAPE));
            return false;
        }
    }
    return true;
}

/* "//user@host:1/path": `rest` becomes the path. */
static bool url_take_authority(struct kvs_view *rest, struct kube_url *url, struct buf *why)
{
    const char *p = (const char *)rest->data + 2;
    size_t len = rest->len - 2;
    const char *slash = memchr(p, '/', len);
    size_t end = slash == NULL ? len : (size_t)(slash - p);
    size_t at = end;

    while (at > 0 && p[at - 1] != '@') {
        at--;
    }
    url->has_user = at > 0;
    url->user = view_make(p, at > 0 ? at - 1 : 0);
    url->host = view_make(p + at, end - at);
    *rest = view_make(p + end, len - end);
    return url_check_host(url->host, why) && url_check_escapes(url->host, why);
}

static bool url_parse(struct kvs_view text, struct kube_url *url, struct buf *why)
{
    struct kvs_view segment;
    struct kvs_view ignored;

    for (size_t i = 0; i < text.len; i++) {
        unsigned char c = ((const unsigned char *)text.data)[i];

        if (c < 0x20 || c == 0x7f) {
            buf_append_str(why, "net/url: invalid control character in URL");
            return false;
        }
    }
    if (!url_take_scheme(&text, url, why)) {
        return false;
    }
    (void)url_cut(&text, '?', &url->query);
    if (!view_starts_with(text, "/")) {
        segment = text;
        (void)url_cut(&segment, '/', &ignored);
        if (url->scheme.len == 0 && segment.len > 0 && memchr(segment.data, ':', segment.len)) {
            buf_append_str(why, "first path segment in URL cannot contain colon");
            return false;
        }
        if (url->scheme.len > 0) {
            return true; /* "mailto:a": no path, and no host. */
        }
    }
    if (view_starts_with(text, "//") && (url->scheme.len > 0 || !view_starts_with(text, "///")) &&
        !url_take_authority(&text, url, why)) {
        return false;
    }
    url->path = text;
    return url_check_escapes(text, why);
}

bool kube_url_parse(struct kvs_view text, struct kube_url *ret_url, struct buf *why)
{
    struct kube_url url = {.fragment = {0}};
    BUF(reason);
    bool ok;

    (void)url_cut(&text, '#', &url.fragment);
    ok = url_parse(text, &url, &reason);
    if (ok) {
        *ret_url = url;
    } else {
        buf_append_str(why, "parse ");
        kube_quote(why, text);
        buf_append_str(why, ": ");
        buf_append_view(why, buf_view(&reason));
        buf_append_u8(why, '\0');
        why->failed = why->failed || reason.failed;
    }
    return ok;
}
