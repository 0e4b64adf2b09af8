#include "kube/node/kubelet/worker/http_get.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/object/schema/version.h"
#include "kube/object/text/percent.h"
#include "kube/object/text/quote.h"
#include "kube/object/text/url.h"

enum { REQUESTS_MAX = 10, HTTP_PORT = 80, HTTPS_PORT = 443, DELETE = 0x7f };

/* Characters that need no escaping, besides letters and digits. */
#define IN_TEXT  "-_.~$&+,/:;=@"
#define IN_PATH  IN_TEXT "!'()*[]%"
#define IN_QUERY IN_PATH "?\"<>\\^`{|}"

static bool is_allowed(uint8_t c, const char *others)
{
    return c != 0 && c < DELETE && (isalnum(c) || strchr(others, c) != NULL);
}

static bool consists_of(struct kvs_view text, const char *others)
{
    for (size_t i = 0; i < text.len; i++) {
        if (!is_allowed(((const uint8_t *)text.data)[i], others)) {
            return false;
        }
    }
    return text.len > 0;
}

static bool is_word(struct kvs_view text, const char *word)
{
    return text.len == strlen(word) && strncasecmp(text.data, word, text.len) == 0;
}

static bool begins_with_slash(struct kvs_view text)
{
    return text.len > 0 && *(const char *)text.data == '/';
}

bool kubelet_host_is_valid(struct kvs_view host)
{
    return host.len < KUBELET_HOST_MAX && consists_of(host, "-_.:");
}

/* --- the target ------------------------------------------------------------------------------- */

static void append_query(struct buf *to, struct kvs_view query)
{
    if (query.len > 0) {
        buf_append_u8(to, '?');
        percent_encode(to, query, IN_QUERY);
    }
}

/* The path may have a query and escapes. If it is not a valid URL, it is escaped as a whole. */
void kubelet_http_get_init(struct kubelet_http_get *g,
                           yyjson_mut_val *action,
                           const char *host,
                           uint16_t port,
                           bool is_hook)
{
    struct kvs_view path = kube_json_get_str(action, "path");
    struct kube_url url = {.path = path};
    BUF(why);
    bool is_url;

    *g = (struct kubelet_http_get){
        .port = port, .tls = kube_json_is(action, "scheme", "HTTPS"), .is_hook = is_hook};
    (void)snprintf(g->host, sizeof g->host, "%s", host);
    is_url = path.len > 0 && kube_url_parse(path, &url, &why);
    if (!begins_with_slash(url.path)) {
        buf_append_u8(&g->target, '/');
    }
    percent_encode(&g->target, url.path, is_url ? IN_PATH : IN_TEXT);
    append_query(&g->target, url.query);
}

void kubelet_http_get_fini(struct kubelet_http_get *g)
{
    buf_fini(&g->target);
}

static void append_authority(const struct kubelet_http_get *g, struct buf *to)
{
    buf_printf(to, strchr(g->host, ':') != NULL ? "[%s]:%u" : "%s:%u", g->host, g->port);
}

void kubelet_http_get_name(const struct kubelet_http_get *g, struct buf *to)
{
    buf_printf(to, "Get \"%s://", g->tls ? "https" : "http");
    append_authority(g, to);
    buf_append_view(to, buf_view(&g->target));
    buf_append_str(to, "\": ");
}

/* --- headers ---------------------------------------------------------------------------------- */

static bool is_header_value(struct kvs_view value)
{
    for (size_t i = 0; i < value.len; i++) {
        uint8_t c = ((const uint8_t *)value.data)[i];

        if ((c < ' ' && c != '\t') || c == DELETE) {
            return false;
        }
    }
    return true;
}

static bool check_headers(yyjson_mut_val *headers, struct buf *why)
{
    JSON_EACH(header, headers) {
        struct kvs_view name = kube_json_get_str(header, "name");
        bool is_token = consists_of(name, "!#$%&'*+-.^_`|~");

        if (!is_token || !is_header_value(kube_json_get_str(header, "value"))) {
            buf_printf(why, "net/http: invalid header field %s ", is_token ? "value for" : "name");
            kube_quote(why, name);
            return false;
        }
    }
    return true;
}

/* The value of the first header of this name. */
static struct kvs_view header_or(yyjson_mut_val *headers, const char *name, const char *otherwise)
{
    JSON_EACH(header, headers) {
        if (is_word(kube_json_get_str(header, "name"), name)) {
            return kube_json_get_str(header, "value");
        }
    }
    return view_str(otherwise);
}

/* Sends "x-my-name" as "X-My-Name". */
static void append_header(struct buf *to, struct kvs_view name, struct kvs_view value)
{
    const uint8_t *at = name.data;

    for (size_t i = 0; i < name.len; i++) {
        buf_append_u8(to, (uint8_t)(i == 0 || at[i - 1] == '-' ? toupper(at[i]) : tolower(at[i])));
    }
    buf_append_str(to, ": ");
    buf_append_view(to, value);
    buf_append_str(to, "\r\n");
}

/* Skips headers that are written separately or that announce a body. */
static bool is_passed_on(const struct kubelet_http_get *g, struct kvs_view name, bool accepts)
{
    static const char *const never[] = {"Host", "User-Agent", "Content-Length", "Transfer-Encoding",
                                        "Trailer"};

    for (size_t i = 0; i < ARRAY_LEN(never); i++) {
        if (is_word(name, never[i])) {
            return false;
        }
    }
    return (accepts || !is_word(name, "Accept")) &&
           (!g->fell_back || !is_word(name, "Authorization"));
}

static void append_headers(const struct kubelet_http_get *g, yyjson_mut_val *all, struct buf *to)
{
#define RELEASE KUBE_VERSION_MAJOR "." KUBE_VERSION_MINOR
    struct kvs_view agent = header_or(
        all, "User-Agent", g->is_hook ? "kube-lifecycle/" RELEASE : "kube-probe/" RELEASE);
#undef RELEASE
    bool accepts = header_or(all, "Accept", "").len > 0;

    if (agent.len > 0) {
        append_header(to, VIEW_LITERAL("User-Agent"), agent);
    }
    if (!accepts && header_or(all, "Accept", "*/*").len > 0) { /* an empty one removes ours */
        append_header(to, VIEW_LITERAL("Accept"), VIEW_LITERAL("*/*"));
    }
    JSON_EACH(header, all) {
        struct kvs_view name = kube_json_get_str(header, "name");

        if (is_passed_on(g, name, accepts)) {
            append_header(to, name, kube_json_get_str(header, "value"));
        }
    }
}

bool kubelet_http_get_write(const struct kubelet_http_get *g,
                            yyjson_mut_val *action,
                            struct buf *to,
                            struct buf *why)
{
    yyjson_mut_val *headers = kube_json_get(action, "httpHeaders");
    struct kvs_view host = header_or(headers, "Host", "");

    if (!check_headers(headers, why)) {
        return false;
    }
    buf_printf(to, "GET %.*s HTTP/1.1\r\nHost: ", PRINT_VIEW(buf_view(&g->target)));
    if (host.len > 0 && !g->left_host) {
        buf_append_view(to, host);
    } else {
        append_authority(g, to);
    }
    buf_append_str(to, "\r\n");
    append_headers(g, headers, to);
    buf_append_str(to, "Connection: close\r\n\r\n");
    return true;
}

/* --- redirects -------------------------------------------------------------------------------- */

/* Splits "host:port" or "[host]:port", which has been parsed as a URL's. Returns the host. */
static struct kvs_view split_authority(struct kvs_view authority, struct kvs_view *ret_port)
{
    const char *text = authority.data;
    const char *end = text + authority.len;
    const char *colon = memrchr(text, ':', authority.len);
    size_t bracket = text[0] == '[';

    if (colon == NULL || end[-1] == ']') {
        colon = end;
    }
    *ret_port = colon < end ? view_make(colon + 1, (size_t)(end - colon - 1)) : view_make(NULL, 0);
    if ((size_t)(colon - text) < 2 * bracket) {
        return view_make(NULL, 0);
    }
    return view_make(text + bracket, (size_t)(colon - text) - 2 * bracket);
}

/* 0 if it is invalid. */
static uint16_t read_port(struct kvs_view digits)
{
    uint32_t port = 0;

    for (size_t i = 0; i < digits.len && port <= UINT16_MAX; i++) {
        port = port * 10 + (uint32_t)(((const uint8_t *)digits.data)[i] - '0');
    }
    return port <= UINT16_MAX ? (uint16_t)port : 0;
}

/* Truncates `path` after its last slash. */
static void keep_folder(struct buf *path)
{
    while (path->len > 1 && path->data[path->len - 1] != '/') {
        path->len--;
    }
}

/* Appends to a path that ends in a slash, with "." and ".." resolved (RFC 3986, 5.2.4). */
static void append_segments(struct buf *to, struct kvs_view path)
{
    const char *at = path.data;
    size_t left = path.len;

    while (left > 0) {
        const char *slash = memchr(at, '/', left);
        struct kvs_view segment = view_make(at, slash != NULL ? (size_t)(slash - at) : left);
        size_t used = segment.len + (slash != NULL);

        if (view_equal_str(segment, "..")) {
            to->len -= to->len > 1;
            keep_folder(to);
        } else if (!view_equal_str(segment, ".")) {
            percent_encode(to, view_make(at, used), IN_PATH);
        }
        at += used;
        left -= used;
    }
}

static void resolve_target(struct buf *target, const struct kube_url *url)
{
    struct kvs_view path = url->path;
    const uint8_t *query = target->len > 0 ? memchr(target->data, '?', target->len) : NULL;

    if (url->host.len == 0 && path.len == 0 && url->query.len == 0) {
        return;
    }
    if (query != NULL) {
        target->len = (size_t)(query - target->data);
    }
    if (url->host.len > 0 || begins_with_slash(path)) {
        buf_clear(target);
        buf_append_u8(target, '/');
        if (path.len > 0) {
            path = view_make((const char *)path.data + 1, path.len - 1);
        }
    } else if (path.len > 0) {
        keep_folder(target);
    }
    append_segments(target, path);
    append_query(target, url->query);
}

static enum kubelet_redirect
follow(struct kubelet_http_get *g, const struct kube_url *url, struct buf *why)
{
    bool is_absolute = url->scheme.len > 0;
    struct kvs_view port = {NULL, 0};

    if (url->host.len > 0 ? !view_equal_str(split_authority(url->host, &port), g->host)
                          : is_absolute) {
        return KUBELET_REDIRECT_NONE;
    }
    if (++g->redirects >= REQUESTS_MAX) {
        buf_append_str(why, "stopped after 10 redirects");
        return KUBELET_REDIRECT_FAILED;
    }
    if (is_absolute && !is_word(url->scheme, "http") && !is_word(url->scheme, "https")) {
        buf_append_str(why, "unsupported protocol scheme ");
        kube_quote(why, url->scheme);
        return KUBELET_REDIRECT_FAILED;
    }
    if (port.len > 0 && read_port(port) == 0) {
        buf_append_str(why, "invalid port");
        return KUBELET_REDIRECT_FAILED;
    }
    if (is_absolute) {
        g->tls = is_word(url->scheme, "https");
        g->left_host = true;
    }
    if (port.len > 0) {
        g->port = read_port(port);
    } else if (url->host.len > 0) {
        g->port = g->tls ? HTTPS_PORT : HTTP_PORT;
    }
    resolve_target(&g->target, url);
    return KUBELET_REDIRECT_FOLLOWED;
}

enum kubelet_redirect kubelet_http_get_redirect(struct kubelet_http_get *g,
                                                unsigned status,
                                                struct kvs_view location,
                                                struct buf *why)
{
    bool redirects = (status >= 301 && status <= 303) || status == 307 || status == 308;
    struct kube_url url;
    BUF(reason);
    bool is_url;

    if (!redirects || location.len == 0) {
        return KUBELET_REDIRECT_NONE;
    }
    is_url = kube_url_parse(location, &url, &reason);
    if (!is_url) {
        buf_append_str(why, "failed to parse Location header ");
        kube_quote(why, location);
        return KUBELET_REDIRECT_FAILED;
    }
    return follow(g, &url, why);
}
