/* Forwards requests to kubelets (logs, exec, attach, portforward, node proxies), pods and services.
 *
 *   wait for fresh caches -> admission -> find the target -> relay -> error, or end of the response
 */
#include <string.h>

#include "base/view.h"
#include "kube/api/api_auth.h"
#include "kube/api/forward/relay_int.h"
#include "kube/access/auth/front_proxy.h"
#include "kube/api/relay/params.h"
#include "kube/api/relay/proxy.h"
#include "kube/api/relay/subprotocols.h"
#include "loop/isolated.h"

/* --- errors ----------------------------------------------------------------------------------- */

static void relay_done(struct api_relay *r)
{
    api_reply_status(r->call, &r->status);
    kube_status_fini(&r->status);
}

/* Sends the responses that have no Status: 204 (no content yet) and 301. */
static bool relay_reply_bare(struct api_relay *r)
{
    struct api_call *c = r->call;
    struct kvs_view query = rpc_http_query(c->call);
    struct rpc_http_field field = {"location", NULL};
    BUF(location);
    struct buf none;

    if (r->status.code != 204 && r->status.code != 301) {
        return false;
    }
    buf_init(&none);
    buf_printf(&location, "%.*s/%s%.*s", (int)r->prefix.len, (const char *)r->prefix.data,
               query.len > 0 ? "?" : "", (int)query.len, (const char *)query.data);
    buf_append_u8(&location, 0);
    field.value = location.failed ? "" : (const char *)location.data;
    api_reply(c, r->status.code, NULL, &field, r->status.code == 301 ? 1 : 0, &none);
    kube_status_fini(&r->status);
    return true;
}

/* Translates a kubelet's error as kube-apiserver does. */
static void relay_explain(struct api_relay *r, unsigned code, struct kvs_view text)
{
    static const struct {
        unsigned code;
        const char *reason;
        const char *message; /* NULL: the kubelet's */
    } known[] = {
        {401, "Unauthorized", "the server has asked for the client to provide credentials"},
        {403, "Forbidden", NULL},
        {404, "NotFound", "the server could not find the requested resource"},
        {503, "ServiceUnavailable", "the server is currently unable to handle the request"},
    };
    const struct kube_route *route = &r->call->route;

    if (code == 400) {
        kube_status_bad_request(&r->status, "%.*s", (int)text.len, (const char *)text.data);
        return;
    }
    kube_status_internal(&r->status, "%.*s", (int)text.len, (const char *)text.data);
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++) {
        if (known[i].code == code) {
            text = known[i].message == NULL ? text : view_str(known[i].message);
            kube_status_plain(&r->status, code, text);
            r->status.reason = known[i].reason;
            buf_printf(&r->status.message, " ( pods/log %.*s)", (int)route->name.len,
                       (const char *)route->name.data);
        }
    }
}

/* The target did not respond. */
static void relay_explain_dial(struct api_relay *r, struct kvs_view why)
{
    char target[NET_TEXT_MAX];
    BUF(text);

    if (r->call->route.sub == KUBE_SUB_LOG) {
        buf_printf(&text, "Get \"%s%.*s\": ", net_addr_url(&r->target, target), (int)r->path.len,
                   (const char *)r->path.data);
    } else if (r->call->route.sub == KUBE_SUB_PROXY) {
        buf_append_str(&text, "error trying to reach service: ");
    } else {
        buf_append_str(&text, "error dialing backend: ");
    }
    buf_append_view(&text, why);
    if (r->call->route.sub == KUBE_SUB_PROXY) {
        kube_status_unavailable(&r->status, buf_view(&text));
    } else {
        kube_status_plain(&r->status, 500, buf_view(&text));
    }
}

/* --- relay callbacks -------------------------------------------------------------------------- */

static void relay_on_refuse(void *ctx, unsigned code, struct kvs_view text)
{
    struct api_relay *r = ctx;

    if (code == RELAY_GONE) {
        kube_status_fini(&r->status);
        api_drop(r->call);
        return;
    }
    if (code == RELAY_DIAL) {
        relay_explain_dial(r, text);
    } else {
        relay_explain(r, code, text);
    }
    relay_done(r);
}

static void relay_on_ended(void *ctx, unsigned code)
{
    struct api_relay *r = ctx;

    kube_status_fini(&r->status);
    api_count(r->call, code);
}

/* Rewrites a Location header so that it leads through the proxy. */
static const char *relay_on_locate(void *ctx, const char *location)
{
    struct api_relay *r = ctx;
    struct kvs_view asked = {"", 0};
    char target[NET_TEXT_MAX];
    const char *text;
    BUF(to);

    (void)rpc_call_header(r->call->call, "host", &asked);
    relay_locate(&to, location, view_str(net_addr_text(&r->target, target)), asked, r->prefix);
    text = to.failed ? NULL : arena_strndup(r->call->arena, (const char *)to.data, to.len);
    return text == NULL ? location : text;
}

static struct relay_links *relay_links_of(const struct api_relay *r)
{
    struct kvs_view asked = {"", 0};
    char target[NET_TEXT_MAX];

    (void)rpc_call_header(r->call->call, "host", &asked);
    return relay_links_new(view_str(net_addr_text(&r->target, target)), asked, r->prefix);
}

void api_relays_idle(struct relay_set *set)
{
    api_close_if_unused(container_of(set, struct kube_api, relays));
}

/* --- WebSocket clients ------------------------------------------------------------------------ */

/* The first of `known`, which ends with NULL, that the client offers. */
static const char *relay_offered(const struct api_relay *r, const char *const *known)
{
    struct subprotocols offered = {.call = r->call->call};
    struct kvs_view item;

    while (subprotocols_next(&offered, &item)) {
        for (size_t i = 0; known[i] != NULL; i++) {
            if (view_equal_str(item, known[i])) {
                return known[i];
            }
        }
    }
    return NULL;
}

/* Kubelets do not support the protocols of new clients, so those are translated. Others are
 * forwarded unchanged. */
static const char *relay_client_protocol(const struct api_relay *r)
{
    static const char *const tunnel[] = {BRIDGE_TUNNEL, NULL};
    static const char *const channels[] = {BRIDGE_CHANNELS, NULL};

    if (!r->upgrade || r->call->route.sub == KUBE_SUB_PROXY ||
        !rpc_http_wants_websocket(r->call->call)) {
        return NULL;
    }
    return relay_offered(r, r->call->route.sub == KUBE_SUB_PORTFORWARD ? tunnel : channels);
}

/* The subprotocol for a log read over WebSocket. Without a known one, the log is sent as bytes. */
static const char *relay_log_protocol(const struct api_relay *r)
{
    static const char *const known[] = {BRIDGE_BYTES, BRIDGE_BASE64, NULL};
    const char *protocol;

    if (r->call->route.sub != KUBE_SUB_LOG || !rpc_http_wants_websocket(r->call->call)) {
        return NULL;
    }
    protocol = relay_offered(r, known);
    return protocol != NULL ? protocol : "";
}

/* A bit for each stream that the client has asked for. */
static unsigned relay_channels(const struct api_relay *r)
{
    struct kvs_view query = rpc_http_query(r->call->call);
    bool tty = relay_params_bool(query, "tty");
    unsigned channels = 1u << BRIDGE_ERROR;

    if (r->call->route.sub == KUBE_SUB_PORTFORWARD) {
        return 0;
    }
    channels |= relay_params_bool(query, "stdin") ? 1u << BRIDGE_STDIN : 0;
    channels |= relay_params_bool(query, "stdout") ? 1u << BRIDGE_STDOUT : 0;
    channels |= relay_params_bool(query, "stderr") && !tty ? 1u << BRIDGE_STDERR : 0;
    return channels | (tty ? 1u << BRIDGE_RESIZE : 0);
}

/* --- the request ------------------------------------------------------------------------------ */

/* False: the client's path cannot be forwarded. */
static bool relay_write_request(const struct api_relay *r, struct buf *to)
{
    struct rpc_call *call = r->call->call;
    bool is_log = r->call->route.sub == KUBE_SUB_LOG;
    struct kvs_view method = r->client_protocol == NULL ? rpc_http_method(call) : view_str("POST");

    if (!http_request_begin(to, method, r->path, &r->target)) {
        return false;
    }
    if (r->client_protocol != NULL) {
        relay_request_spdy(to, r->call->route.sub == KUBE_SUB_PORTFORWARD ? "portforward.k8s.io"
                                                                          : "v4.channel.k8s.io");
        return true;
    }
    if (is_log) {
        buf_append_str(to, "Connection: close\r\n\r\n");
        return true;
    }
    relay_request_fields_except(to, call, r->upgrade, kube_front_proxy_names_user,
                                r->call->api->auth->proxies);
    relay_request_end(to, call);
    return true;
}

static struct tls_context *relay_tls(const struct api_relay *r)
{
    const struct api_kubelets *k = &r->call->api->kubelets;

    /* For reading the logs on a node whose certificate has expired. */
    if (r->target.tls && r->call->route.sub == KUBE_SUB_LOG && k->unverified_tls != NULL &&
        relay_params_bool(rpc_http_query(r->call->call), "insecureSkipTLSVerifyBackend")) {
        return k->unverified_tls;
    }
    return !r->target.tls ? NULL : r->is_kubelet ? k->tls : k->any_tls;
}

/* For clients whose protocol the kubelet does not speak. */
static void relay_bridge(const struct api_relay *r, struct relay_options *o)
{
    const char *log = relay_log_protocol(r);

    if (r->client_protocol != NULL) {
        o->explains = true;
        o->client_protocol = r->client_protocol;
        o->bridge = bridge_new(relay_channels(r));
    } else if (log != NULL) {
        o->reads = true;
        o->client_protocol = log;
        o->bridge = bridge_new_reader(strcmp(log, BRIDGE_BASE64) == 0);
    }
}

static void relay_go(struct api_relay *r)
{
    const struct relay_owner owner = {.refuse = relay_on_refuse, .ended = relay_on_ended, .ctx = r};
    bool is_log = r->call->route.sub == KUBE_SUB_LOG;
    struct relay_options o = {.loop = r->call->api->loop,
                              .set = &r->call->api->relays,
                              .via = r->call->api->cluster_proxy,
                              .target = &r->target,
                              .tls = relay_tls(r),
                              .upgrade = r->upgrade,
                              .endless = r->upgrade || is_log,
                              .explains = is_log,
                              .refuses_redirects = r->upgrade, /* CVE-2020-8559 */
                              .type = is_log ? "text/plain" : NULL,
                              .locate = r->prefix.len == 0 ? NULL : relay_on_locate};
    BUF(request);
    int err;

    /* The resolver may give another address than the one that was checked (CVE-2020-8562). */
    r->target.global_only = r->call->route.sub == KUBE_SUB_PROXY;
    r->client_protocol = relay_client_protocol(r);
    if (!relay_write_request(r, &request)) {
        kube_status_bad_request(&r->status, "invalid character in path");
        relay_done(r);
        return;
    }
    o.request = buf_view(&request);
    relay_bridge(r, &o);
    o.links = o.locate == NULL ? NULL : relay_links_of(r);
    request.failed = request.failed || (o.client_protocol != NULL && o.bridge == NULL) ||
                     (o.locate != NULL && o.links == NULL);
    err = request.failed ? KVS_E_NOMEM : relay_start(r->call->call, &o, &owner);
    if (err != 0) {
        bridge_free(o.bridge);
        relay_links_free(o.links);
        kube_status_fini(&r->status);
        api_fail(r->call);
    }
}

static void relay_resolve(struct loop_work *w)
{
    struct api_relay *r = container_of(w, struct api_relay, lookup);

    r->lookup_err = relay_check_resolved(r->target.host, &r->status);
}

static void relay_resolved(struct loop_work *w)
{
    struct api_relay *r = container_of(w, struct api_relay, lookup);

    if (r->lookup_err != 0) {
        relay_done(r);
    } else if (rpc_call_is_canceled(r->call->call)) {
        relay_on_refuse(r, RELAY_GONE, view_make("", 0));
    } else {
        relay_go(r);
    }
}

static void relay_check_name(struct api_relay *r)
{
    r->lookup = (struct loop_work){.run = relay_resolve, .done = relay_resolved};
    if (loop_work_submit(r->call->api->loop, &r->lookup) != 0) {
        kube_status_fini(&r->status);
        api_fail(r->call);
    }
}

static void relay_is_fresh(struct api_fresh *f)
{
    struct api_relay *r = container_of(f, struct api_relay, fresh);

    if (f->status != 0) {
        kube_status_store(&r->status, f->status);
        relay_done(r);
    } else if (r->call->route.sub == KUBE_SUB_LOG) {
        api_relay_admitted(r);
    } else {
        api_connect(r);
    }
}

void api_relay_admitted(struct api_relay *r)
{
    int err;

    if (r->status.code != 0) {
        relay_done(r);
        return;
    }
    if (rpc_call_is_canceled(r->call->call)) {
        relay_on_refuse(r, RELAY_GONE, view_make("", 0));
        return;
    }
    err = api_relay_find(r);
    if (err == 0 && r->checks_name) {
        relay_check_name(r);
    } else if (err == 0) {
        relay_go(r);
    } else if (err == KVS_E_NOMEM) {
        kube_status_fini(&r->status);
        api_fail(r->call);
    } else if (!relay_reply_bare(r)) {
        relay_done(r);
    }
}

/* Logs need GET; streams need a protocol upgrade. */
static bool relay_check(struct api_relay *r)
{
    const struct kube_route *route = &r->call->route;
    bool is_read = route->action == KUBE_ACTION_GET;

    if (loop_is_isolated(r->call->api->loop)) {
        kube_status_bad_request(&r->status, "a copy of a cluster connects to no node or pod");
        return false;
    }
    if (route->sub == KUBE_SUB_PROXY) {
        return true;
    }
    if (!is_read && (route->sub == KUBE_SUB_LOG || route->action != KUBE_ACTION_CREATE)) {
        kube_status_no_method(&r->status, route->resource, kube_action_name(route->action));
        return false;
    }
    if (route->sub != KUBE_SUB_LOG && !r->upgrade) {
        kube_status_bad_request(&r->status, "Upgrade request required");
        return false;
    }
    return true;
}

bool api_relay(struct api_call *c)
{
    static const unsigned subs = (unsigned)KUBE_SUB_LOG | KUBE_SUB_EXEC | KUBE_SUB_ATTACH |
                                 KUBE_SUB_PORTFORWARD | KUBE_SUB_PROXY;
    struct api_relay *r;

    if (c->route.kind != KUBE_ROUTE_RESOURCE || (c->route.sub & subs) == 0) {
        return false;
    }
    r = arena_calloc(c->arena, 1, sizeof *r);
    if (r == NULL) {
        api_fail(c);
        return true;
    }
    r->call = c;
    r->upgrade = c->route.sub != KUBE_SUB_LOG && rpc_http_may_upgrade(c->call);
    kube_status_init(&r->status);
    if (!relay_check(r)) {
        relay_done(r);
        return true;
    }
    api_fresh_start(&r->fresh, c->api->registry,
                    kube_registry_cache(c->api->registry, c->route.resource), 0, relay_is_fresh);
    return true;
}
