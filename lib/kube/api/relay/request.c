/* Builds the request to the other server. */
#include <string.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/api/relay/relay.h"
#include "kube/api/relay/subprotocols.h"

/* True for fields about the connection or the user, which are not forwarded. */
static bool request_field_stays(struct kvs_view name)
{
    static const char *const names[] = {
        "authorization", "connection",        "content-length",         "expect",
        "host",          "keep-alive",        "proxy-connection",       "te",
        "trailer",       "transfer-encoding", "proxy-authenticate",     "proxy-authorization",
        "upgrade",       "http2-settings",    "sec-websocket-protocol",
    };
    static const char *const prefixes[] = {"impersonate-", "x-remote-", "x-forwarded-"};
    const char *at = name.data;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (view_equal_str(name, names[i])) {
            return true;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        size_t len = strlen(prefixes[i]);

        if (name.len >= len && memcmp(at, prefixes[i], len) == 0) {
            return true;
        }
    }
    return name.len == 0 || at[0] == ':';
}

/* Without the client's token. */
static void request_put_subprotocols(struct buf *to, struct rpc_call *call)
{
    struct subprotocols offered = {.call = call};
    struct kvs_view name;
    size_t n = 0;

    while (subprotocols_next(&offered, &name)) {
        if (http_is_one_line(name)) {
            buf_append_str(to, n++ == 0 ? "Sec-WebSocket-Protocol: " : ",");
            buf_append_view(to, name);
        }
    }
    buf_append_str(to, n == 0 ? "" : "\r\n");
}

/* The address without its port. */
static struct kvs_view request_client(struct rpc_call *call)
{
    const struct stream_peer *peer = rpc_call_peer(call);
    const char *colon = peer == NULL ? NULL : strrchr(peer->address, ':');
    struct kvs_view host = {"", 0};

    if (colon != NULL) {
        host = view_make(peer->address, (size_t)(colon - peer->address));
        if (host.len > 2 && peer->address[0] == '[') {
            host = view_make(peer->address + 1, host.len - 2);
        }
    }
    return host;
}

/* Links can be rewritten only in an uncompressed page. */
static bool request_is_for_page(struct rpc_call *call)
{
    static const char html[] = "text/html";
    struct kvs_view accepted;

    return rpc_call_header(call, "accept", &accepted) &&
           memmem(accepted.data, accepted.len, html, sizeof html - 1) != NULL;
}

void relay_request_fields(struct buf *to, struct rpc_call *call, bool upgrade)
{
    relay_request_fields_except(to, call, upgrade, NULL, NULL);
}

void relay_request_fields_except(struct buf *to,
                                 struct rpc_call *call,
                                 bool upgrade,
                                 bool (*drops)(const void *ctx, struct kvs_view name),
                                 const void *ctx)
{
    struct kvs_view client = request_client(call);
    struct kvs_view protocol;
    struct kvs_view value;
    struct kvs_view name;
    size_t at = 0;
    bool page = request_is_for_page(call);

    while (rpc_call_header_next(call, &at, &name, &value)) {
        if (!request_field_stays(name) && (drops == NULL || !drops(ctx, name)) &&
            !(page && view_equal_str(name, "accept-encoding"))) {
            (void)http_request_field(to, name, value);
        }
    }
    request_put_subprotocols(to, call);
    if (client.len > 0) {
        (void)http_request_field(to, view_str("X-Forwarded-For"), client);
    }
    if (upgrade && rpc_call_header(call, "upgrade", &protocol)) {
        (void)http_request_field(to, view_str("Connection"), view_str("Upgrade"));
        (void)http_request_field(to, view_str("Upgrade"), protocol);
    } else {
        (void)http_request_field(to, view_str("Connection"), view_str("close"));
    }
}

void relay_request_spdy(struct buf *to, const char *version)
{
    buf_printf(to,
               "Connection: Upgrade\r\nUpgrade: SPDY/3.1\r\nX-Stream-Protocol-Version: %s\r\n"
               "Content-Length: 0\r\n\r\n",
               version);
}

void relay_request_end(struct buf *to, struct rpc_call *call)
{
    struct kvs_view body = rpc_call_request(call);
    struct kvs_view method = rpc_http_method(call);

    if (body.len > 0 || (!view_equal_str(method, "GET") && !view_equal_str(method, "HEAD"))) {
        buf_printf(to, "Content-Length: %zu\r\n", body.len);
    }
    buf_append_str(to, "\r\n");
    buf_append_view(to, body);
}
