/* Who may send HTTP requests beside gRPC: pages of which origins, and to which host names. A page
 * whose name has come to mean this machine (DNS rebinding) is known by the name it still asks for.
 */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "node/service.h"

static bool admit_is_listed(const char *list, struct kvs_view name)
{
    struct kvs_view item;

    if (list == NULL) {
        return true;
    }
    while (view_next_item(&list, &item)) {
        if (view_equal_str(item, "*") || view_equal(item, name)) {
            return true;
        }
    }
    return false;
}

/* Without the port; IPv6 without its brackets. */
static struct kvs_view admit_host_name(struct kvs_view host)
{
    const char *text = host.data;
    const char *end = host.len == 0 ? NULL : memrchr(text, ':', host.len);

    if (host.len > 0 && text[0] == '[') {
        end = memchr(text, ']', host.len);
        return view_make(text + 1, end == NULL ? host.len - 1 : (size_t)(end - text - 1));
    }
    return end == NULL ? host : view_make(text, (size_t)(end - text));
}

static bool admit_host(const struct service *s, struct rpc_call *rpc)
{
    const struct stream_peer *peer = rpc_call_peer(rpc);
    struct kvs_view host = view_make("", 0);
    char text[160];

    (void)rpc_call_header(rpc, "host", &host);
    if ((peer != NULL && peer->tls) || admit_is_listed(s->hosts, admit_host_name(host))) {
        return true;
    }
    (void)snprintf(
        text, sizeof text,
        "the host name \"%.*s\" is not in --host-whitelist; the list does not apply to https",
        host.len < 64 ? (int)host.len : 64, (const char *)host.data);
    rpc_fail(rpc, RPC_PERMISSION_DENIED, text);
    return false;
}

/* In the words of the Fetch standard, and with etcd's lists. */
static int admit_tell_page(struct rpc_call *rpc, struct kvs_view origin)
{
    char text[256];
    int err;

    (void)snprintf(text, sizeof text, "%.*s", (int)origin.len, (const char *)origin.data);
    err =
        rpc_http_add_field(rpc, "access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE");
    if (err == 0) {
        err = rpc_http_add_field(rpc, "access-control-allow-origin", text);
    }
    return err != 0 ? err
                    : rpc_http_add_field(rpc, "access-control-allow-headers",
                                         "accept, content-type, authorization");
}

bool service_http_admit(struct service *s, struct rpc_call *rpc)
{
    struct kvs_view origin = view_make("", 0);
    bool from_page = rpc_call_header(rpc, "origin", &origin);
    bool all = admit_is_listed(s->origins, view_str("*"));

    if (!admit_host(s, rpc)) {
        return false;
    }
    if (from_page && !admit_is_listed(s->origins, origin)) {
        rpc_fail(rpc, RPC_PERMISSION_DENIED, "requests from this origin are not allowed");
        return false;
    }
    if ((all || from_page) && admit_tell_page(rpc, all ? view_str("*") : origin) != 0) {
        rpc_fail_err(rpc, KVS_E_NOMEM);
        return false;
    }
    if (view_equal_str(rpc_http_method(rpc), "OPTIONS")) {
        rpc_http_reply(rpc, 200, NULL, NULL, 0, (struct kvs_blob){0});
        return false;
    }
    return true;
}
