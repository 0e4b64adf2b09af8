#include "grpcproxy/pages.h"

#include <stdio.h>
#include <string.h>

#include "base/metrics.h"
#include "base/utf8.h"
#include "base/view.h"
#include "rpc/etcd_pb.h"
#include "rpc/http_fetch.h"
#include "rpc/rpc_metrics.h"

enum {
    PAGE_HEALTH_MS = 1000, /* as etcd's proxy */
    PAGE_METRICS_MS = 60000,
    PAGE_MAX_BYTES = 64 * 1024 * 1024 /* of a member's metrics */
};

static const char plain[] = "text/plain; charset=utf-8";
static const char exposition[] = "text/plain; version=0.0.4; charset=utf-8";

/* Frees `b`. */
static void page_reply(struct rpc_call *call, unsigned status, const char *type, struct buf *b)
{
    if (b->failed) {
        buf_fini(b);
        rpc_fail_err(call, KVS_E_NOMEM);
    } else {
        rpc_http_reply(call, status, type, NULL, 0, buf_take(b));
    }
}

static void page_reply_text(struct rpc_call *call, unsigned status, const char *text)
{
    struct buf b;

    buf_init(&b);
    buf_append_str(&b, text);
    page_reply(call, status, plain, &b);
}

/* ---- /health ---- */

struct health_call { /* in the call's arena */
    struct rpc_call *call;
    struct rpc_client_call asked;
};

static void health_reply(struct rpc_call *call, const char *reason)
{
    struct buf b;

    buf_init(&b);
    buf_printf(&b, "{\"health\":\"%s\",\"reason\":", reason == NULL ? "true" : "false");
    utf8_append_json(&b, view_str(reason != NULL ? reason : ""));
    buf_append_str(&b, "}");
    page_reply(call, reason == NULL ? 200 : 503, plain, &b);
}

/* A cluster that refuses has looked at its users, after it had agreed on a revision. */
static bool health_is_good(enum rpc_status status, const char *text)
{
    return status == RPC_OK || strcmp(text, kvs_strerror(KVS_E_PERMISSION_DENIED)) == 0 ||
           strcmp(text, kvs_strerror(KVS_E_USER_EMPTY)) == 0;
}

static void health_on_done(struct rpc_client_call *asked,
                           enum rpc_status status,
                           const char *text,
                           struct kvs_view response)
{
    struct health_call *h = container_of(asked, struct health_call, asked);
    char reason[300];

    (void)response;
    (void)snprintf(reason, sizeof reason, "GET ERROR:%s", text);
    health_reply(h->call, health_is_good(status, text) ? NULL : reason);
}

static void health_handle(struct pages *p, struct rpc_call *call)
{
    const struct kvs_range_req req = {.key = VIEW_LITERAL("a"), .count_only = true};
    struct upstream *upstream = p->way->upstream;
    struct rpc_client *connection = upstream_pick(upstream, upstream_client_of(call));
    struct health_call *h = arena_calloc(rpc_call_arena(call), 1, sizeof *h);
    BUF(b);
    int err;

    if (connection == NULL) {
        health_reply(call, upstream_last_error(upstream));
        return;
    }
    etcd_pb_encode_range_req(&b, &req);
    err = h == NULL || b.failed ? KVS_E_NOMEM : 0;
    if (err == 0) {
        h->call = call;
        h->asked.on_done = health_on_done;
        err = rpc_client_unary(connection, &h->asked, "/etcdserverpb.KV/Range", buf_view(&b),
                               PAGE_HEALTH_MS);
    }
    if (err != 0) {
        rpc_fail_err(call, err);
    }
}

/* ---- /metrics: by HTTP/1.1, since etcd has it on HTTP/2 only with TLS ---- */

struct metrics_call { /* in the call's arena */
    struct rpc_call *call;
    struct http_fetch fetch;
};

static void metrics_fetched(struct http_fetch *fetch, const char *failure)
{
    struct metrics_call *m = container_of(fetch, struct metrics_call, fetch);
    struct buf b;

    if (failure == NULL) {
        page_reply(m->call, fetch->code, exposition, &fetch->body);
        return;
    }
    http_fetch_fini(fetch);
    buf_init(&b);
    buf_printf(&b, "cannot get the metrics of a member: %s\n", failure);
    page_reply(m->call, 502, plain, &b);
}

static void metrics_handle(struct pages *p, struct rpc_call *call)
{
    struct upstream_address at;
    struct metrics_call *m = arena_calloc(rpc_call_arena(call), 1, sizeof *m);
    struct http_fetch_options o = {.loop = p->way->loop,
                                   .method = VIEW_LITERAL("GET"),
                                   .path = VIEW_LITERAL("/metrics"),
                                   .bytes_max = PAGE_MAX_BYTES,
                                   .timeout_ms = PAGE_METRICS_MS};
    int err;

    if (m == NULL) {
        rpc_fail_err(call, KVS_E_NOMEM);
        return;
    }
    upstream_pick_address(p->way->upstream, upstream_client_of(call), &at);
    m->call = call;
    o.target = at.addr;
    o.tls = at.tls;
    http_fetch_init(&m->fetch, metrics_fetched);
    err = http_fetch_start(&m->fetch, &o);
    if (err != 0) {
        rpc_fail_err(call, err);
    }
}

/* ---- /proxy/metrics ---- */

static void proxy_metrics_handle(struct pages *p, struct rpc_call *call)
{
    const struct follow_figures *f = &p->follow->figures;
    struct buf b;

    buf_init(&b);
    metrics_gauge(&b, "etcd_grpc_proxy_watchers_coalescing_total",
                  "Client watches that share a watch on a member.",
                  f->followers > f->feeds ? f->followers - f->feeds : 0);
    metrics_counter(&b, "etcd_grpc_proxy_events_coalescing_total",
                    "Events that members did not have to send because watches were shared.",
                    f->events_shared);
    rpc_metrics_write(&b, p->server);
    metrics_process(&b);
    page_reply(call, 200, exposition, &b);
}

/* ---- paths ---- */

void pages_handle(void *ctx, struct rpc_call *call)
{
    static const struct {
        const char *path;
        void (*handle)(struct pages *p, struct rpc_call *call);
    } table[] = {
        {"/health", health_handle},
        {"/proxy/health", health_handle},
        {"/metrics", metrics_handle},
        {"/proxy/metrics", proxy_metrics_handle},
    };
    struct kvs_view method = rpc_http_method(call);
    struct kvs_view path = rpc_call_path(call);

    for (size_t i = 0; i < ARRAY_LEN(table); i++) {
        if (!view_equal_str(path, table[i].path)) {
            continue;
        }
        if (view_equal_str(method, "GET") || view_equal_str(method, "HEAD")) {
            table[i].handle(ctx, call);
        } else {
            page_reply_text(call, 405, "Method Not Allowed\n");
        }
        return;
    }
    page_reply_text(call, 404, "404 page not found\n");
}
