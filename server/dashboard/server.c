/* The dashboard's port: who may use it, and which path does what. */
#include <sys/random.h>

#include "base/assert.h"
#include "forward.h"
#include "ports.h"
#include "previews.h"
#include "reply.h"
#include "report.h"

void secret_make(char ret_secret[SECRET_SIZE])
{
    uint8_t bytes[SECRET_SIZE / 2];
    ssize_t got = getrandom(bytes, sizeof bytes, 0);

    kvs_assert(got == (ssize_t)sizeof bytes);
    memcpy(ret_secret, text_hex(view_make(bytes, sizeof bytes)), SECRET_SIZE);
}

bool secret_matches(const char secret[SECRET_SIZE], struct kvs_view given)
{
    volatile int difference = *secret == '\0' || given.len != SECRET_SIZE - 1;

    for (size_t i = 0; i < given.len && i < SECRET_SIZE; i++) {
        difference |= secret[i] ^ ((const char *)given.data)[i];
    }
    return difference == 0;
}

/* Any port is accepted, for `ssh -L`. It is the name that stops DNS rebinding. */
static bool is_own_origin(struct rpc_call *call)
{
    const char *host = request_header(call, "host");
    const char *port = host + strcspn(host, ":");
    struct kvs_view name = view_between(host, port);
    struct kvs_view origin;

    return (view_equal_str(name, "127.0.0.1") || view_equal_str(name, "localhost")) &&
           (*port == '\0' || port[1 + strspn(port + 1, "0123456789")] == '\0') &&
           (!rpc_call_header(call, "origin", &origin) ||
            view_equal_str(origin, textf("http://%s", host)));
}

/* Not a cookie: browsers would send that to every port of this host. */
static bool has_token(const struct dashboard *d, struct rpc_call *call)
{
    const char *protocols = request_header(call, "sec-websocket-protocol");
    struct kvs_view token;

    for (struct kvs_view item; view_next_item(&protocols, &item);) {
        if (view_cut_prefix(item, "keelson.token.", &token)) {
            return secret_matches(d->token, token);
        }
    }
    return view_cut_prefix(view_str(request_header(call, "authorization")), "Bearer ", &token) &&
           secret_matches(d->token, token);
}

static void report_info(struct report *r)
{
    const struct upstream *u = &r->dashboard->upstream;
    char url[NET_TEXT_MAX];

    report_reply(
        r, jsonf("{\"context\":%s,\"server\":%s,\"namespace\":%s}", text_quoted(u->context),
                 text_quoted(textf("%s%s", net_addr_url(&u->config.server, url), u->config.prefix)),
                 text_quoted(u->config.namespace != NULL ? u->config.namespace : "default")));
}

static void route(struct rpc_call *call, int body_err)
{
    static const struct {
        const char *path;
        report_fn write;
    } reports[] = {
        {"/console/info", report_info},           {"/console/components", report_components},
        {"/console/node", report_node},           {"/console/store", report_members},
        {"/console/store/keys", report_keys},     {"/console/store/value", report_value},
        {"/console/store/watch", report_changes},
    };
    static const struct {
        const char *method;
        const char *path;
        void (*run)(struct dashboard *d, struct rpc_call *call);
    } commands[] = {
        {"GET", "/console/ports", ports_list},
        {"POST", "/console/ports", ports_start},
        {"DELETE", "/console/ports", ports_stop},
        {"POST", "/console/preview", previews_start},
    };
    struct dashboard *d = rpc_call_user(call);
    struct kvs_view path = rpc_call_path(call);

    if (body_err != 0) {
        reply_error(call, body_err == KVS_E_TOO_LONG ? 413 : 400, "BadRequest",
                    "the request's body is incomplete or larger than 3 MiB");
        return;
    }
    upstream_refresh(&d->upstream);
    if (view_starts_with(path, "/k8s/")) {
        forward_to_api(d, call, view_skip(path, strlen("/k8s")));
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(reports); i++) {
        if (view_equal_str(path, reports[i].path) && view_equal_str(rpc_http_method(call), "GET")) {
            report_start(d, call, reports[i].write);
            return;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (view_equal_str(path, commands[i].path) &&
            view_equal_str(rpc_http_method(call), commands[i].method)) {
            commands[i].run(d, call);
            return;
        }
    }
    reply_error(call, 404, "NotFound", "unknown path or method");
}

/* Unlike reply_error, this never accepts a WebSocket. */
static void refuse(struct rpc_call *call, unsigned status, const char *reason, const char *message)
{
    reply_text(call, status, "application/json",
               view_str(json_text(reply_status(status, reason, message))));
}

static void drop(struct rpc_call *call)
{
    rpc_fail(call, RPC_CANCELED, NULL);
}

static void handle(void *ctx, struct rpc_call *call)
{
    struct kvs_view path = rpc_call_path(call);
    bool is_data = view_starts_with(path, "/k8s/") || view_starts_with(path, "/console/");
    struct dashboard *d = ctx;
    struct kvs_view ticket;
    int err;

    scratch_reset();
    if (rpc_http_add_field(call, "x-content-type-options", "nosniff") != 0 ||
        rpc_http_add_field(call, "cache-control", "no-store") != 0 ||
        (is_data &&
         rpc_http_add_field(call, "content-security-policy", "sandbox; default-src 'none'") != 0)) {
        rpc_fail_err(call, KVS_E_NOMEM);
    } else if (!is_own_origin(call)) {
        refuse(call, 403, "ConsoleOrigin",
               "the request is for another host or from another origin");
    } else if (view_cut_prefix(path, "/open/", &ticket)) {
        browser_redeem(d, call, ticket);
    } else if (!is_data) {
        page_serve(d, call);
    } else if (!has_token(d, call)) {
        refuse(call, 401, "ConsoleToken", "open the URL that keelson dashboard has printed");
    } else {
        rpc_call_set_user(call, d);
        rpc_call_on_cancel(call, drop);
        if ((err = rpc_http_read_body(call, route)) != RPC_BODY_PENDING) {
            route(call, err);
        }
    }
}

static void ignore_idle(struct relay_set *set)
{
    (void)set;
}

bool server_open(struct dashboard *d)
{
    const struct rpc_limits limits = {.http_headers_first = true,
                                      .http_body_max = 3 << 20,
                                      .header_max = 64 << 10,
                                      .connections_max = 400,
                                      .streams_max = 16};
    const struct net_addr address = {.host = "127.0.0.1", .port = d->port};
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};

    secret_make(d->token);
    list_init(&d->ports);
    list_init(&d->previews);
    relay_set_init(&d->relays, ignore_idle);
    if (loop_new(&d->loop) != 0 || rpc_server_new(d->loop, &limits, NULL, &d->server) != 0 ||
        rpc_listen(d->server, &address, NULL, RPC_LISTEN_HTTP, 0, &d->port, &error) != 0) {
        return fail("%s", error.msg);
    }
    rpc_http(d->server, handle, d);
    return true;
}
