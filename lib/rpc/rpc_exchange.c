#include "rpc/rpc_exchange.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <llhttp.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/view.h"
#include "loop/handover.h"
#include "loop/stream_pair.h"
#include "rpc/rpc_exchange_reuse.h"
#include "rpc/rpc_handover.h"
#include "rpc/rpc_tunnel.h"

enum {
    EXCHANGE_HEADER_MAX = 1 << 20,
    EXCHANGE_DIAL_MS = 30000, /* as Kubernetes' clients of kubelets */
    EXCHANGE_DRAIN_MS = 5000, /* for a tunnel to send what it has, after its stream has closed */
};

struct rpc_exchange {
    llhttp_t parser;
    struct stream *stream;     /* NULL: closed, and the tunnel is ending */
    struct rpc_tunnel *tunnel; /* NULL: there is none, or it has ended */
    const struct rpc_exchange_ops *ops;
    void (*on_idle)(void *ctx); /* NULL: the connection ends with this response */
    void *ctx;
    struct net_addr target;
    struct loop_timer dial;

    struct buf text; /* a field's name, a NUL, and its value, as they come */
    size_t value_at; /* in `text`; 0: still in the name */
    struct arena arena;
    struct rpc_http_field fields[RPC_HTTP_FIELDS_MAX];
    size_t n_fields;
    size_t header_bytes;

    bool is_head;
    bool is_connect;
    bool answered; /* on_head has run */
    bool upgraded;
    bool complete;
    bool closing; /* nothing is delivered any more but the end */
    int err;
    char why[240];
};

static struct rpc_exchange *exchange_of(llhttp_t *parser)
{
    return container_of(parser, struct rpc_exchange, parser);
}

static void exchange_fail(struct rpc_exchange *e, int err, const char *why)
{
    if (!e->closing) {
        e->err = err;
        (void)snprintf(e->why, sizeof e->why, "%s", why);
        e->closing = true;
        stream_close(e->stream);
    }
}

/* --- the answer's head ------------------------------------------------------------------------ */

static int exchange_text(struct rpc_exchange *e, const char *at, size_t len)
{
    e->header_bytes += len;
    if (e->header_bytes > EXCHANGE_HEADER_MAX) {
        return -1;
    }
    buf_append(&e->text, at, len);
    return e->text.failed ? -1 : 0;
}

static int on_header_field(llhttp_t *parser, const char *at, size_t len)
{
    return exchange_text(exchange_of(parser), at, len);
}

static int on_header_field_complete(llhttp_t *parser)
{
    struct rpc_exchange *e = exchange_of(parser);

    for (size_t i = 0; i < e->text.len; i++) {
        e->text.data[i] = (uint8_t)tolower(e->text.data[i]);
    }
    buf_append_u8(&e->text, 0);
    e->value_at = e->text.len;
    return e->text.failed ? -1 : 0;
}

static int on_header_value(llhttp_t *parser, const char *at, size_t len)
{
    return exchange_text(exchange_of(parser), at, len);
}

/* Trailers are read like this, too, and nobody looks at them. */
static int on_header_value_complete(llhttp_t *parser)
{
    struct rpc_exchange *e = exchange_of(parser);
    const char *at = (const char *)e->text.data;
    struct rpc_http_field *f = &e->fields[e->n_fields];
    size_t value_at = e->value_at;

    e->value_at = 0;
    if (e->n_fields < RPC_HTTP_FIELDS_MAX) {
        f->name = arena_strndup(&e->arena, at, value_at - 1);
        f->value = arena_strndup(&e->arena, at + value_at, e->text.len - value_at);
        if (f->name == NULL || f->value == NULL) {
            return -1;
        }
        e->n_fields++;
    }
    buf_clear(&e->text);
    return 0;
}

/* 1: there is no body, whatever the fields say. 2: nor is what follows HTTP. */
static int on_headers_complete(llhttp_t *parser)
{
    struct rpc_exchange *e = exchange_of(parser);

    if (parser->status_code < 100) {
        return -1;
    }
    if (parser->status_code >= 200 || parser->status_code == 101) {
        e->answered = true;
        e->upgraded = parser->status_code == (e->is_connect ? 200 : 101);
        e->ops->on_head(e->ctx, parser->status_code, e->fields, e->n_fields);
    }
    e->n_fields = 0;
    arena_fini(&e->arena);
    if (e->upgraded) { /* llhttp would go on parsing after a 101 without an Upgrade field */
        parser->upgrade = 1;
        return 2;
    }
    return e->is_head || !e->answered ? 1 : 0;
}

/* --- its body --------------------------------------------------------------------------------- */

static int on_body(llhttp_t *parser, const char *at, size_t len)
{
    struct rpc_exchange *e = exchange_of(parser);

    if (!e->closing) {
        e->ops->on_data(e->ctx, view_make(at, len));
    }
    return 0;
}

/* A 100 is an answer before the answer. */
static int on_message_complete(llhttp_t *parser)
{
    struct rpc_exchange *e = exchange_of(parser);

    e->complete = e->answered && !e->upgraded;
    if (e->complete && !llhttp_should_keep_alive(parser)) {
        e->on_idle = NULL;
    }
    return e->complete ? HPE_PAUSED : 0;
}

static const llhttp_settings_t exchange_settings = {
    .on_header_field = on_header_field,
    .on_header_field_complete = on_header_field_complete,
    .on_header_value = on_header_value,
    .on_header_value_complete = on_header_value_complete,
    .on_headers_complete = on_headers_complete,
    .on_body = on_body,
    .on_message_complete = on_message_complete,
};

/* --- the connection --------------------------------------------------------------------------- */

static void exchange_on_open(void *ctx)
{
    struct rpc_exchange *e = ctx;

    loop_timer_stop(&e->dial);
}

static void exchange_on_data(void *ctx, struct kvs_view data)
{
    struct rpc_exchange *e = ctx;
    llhttp_errno_t err;
    const char *rest;
    size_t left;

    if (e->closing) {
        return;
    }
    if (e->upgraded) {
        e->ops->on_data(e->ctx, data);
        return;
    }
    err = llhttp_execute(&e->parser, data.data, data.len);
    if (e->complete && e->on_idle != NULL && !e->closing) {
        llhttp_init(&e->parser, HTTP_RESPONSE, &exchange_settings);
        e->complete = e->answered = false;
        e->header_bytes = e->n_fields = 0;
        e->on_idle(e->ctx);
    } else if (e->complete) {
        exchange_fail(e, 0, "");
    } else if (e->upgraded) {
        rest = llhttp_get_error_pos(&e->parser);
        left = rest == NULL ? 0 : data.len - (size_t)(rest - (const char *)data.data);
        if (left > 0 && !e->closing) {
            e->ops->on_data(e->ctx, view_make(rest, left));
        }
    } else if (err != HPE_OK) {
        exchange_fail(e, KVS_E_MALFORMED, "malformed HTTP response");
    }
}

static void exchange_on_writable(void *ctx)
{
    struct rpc_exchange *e = ctx;

    if (!e->closing && e->ops->on_writable != NULL) {
        e->ops->on_writable(e->ctx);
    }
}

static void exchange_explain(struct rpc_exchange *e, int err, const char *text)
{
    e->err = err != 0 ? err : KVS_E_CLOSED;
    (void)snprintf(e->why, sizeof e->why, "%s", err == 0 ? "EOF" : text);
}

static void exchange_end(struct rpc_exchange *e)
{
    loop_timer_stop(&e->dial);
    e->ops->on_end(e->ctx, e->err, e->why);
    arena_fini(&e->arena);
    buf_fini(&e->text);
    kvs_free(e);
}

static void exchange_on_tunnel_end(void *ctx, const char *why)
{
    struct rpc_exchange *e = ctx;

    e->tunnel = NULL;
    if (e->stream == NULL) {
        exchange_end(e);
    } else if (why != NULL) {
        exchange_fail(e, KVS_E_CONNECT, why);
    }
}

static void exchange_on_close(void *ctx, int err, const char *text)
{
    struct rpc_exchange *e = ctx;

    if (!e->closing && e->answered && !e->upgraded && err == 0) {
        (void)llhttp_finish(&e->parser); /* the end of the connection may be that of the body */
    }
    if (!e->closing && !e->complete && !(e->upgraded && err == 0)) {
        exchange_explain(e, err, text);
    }
    if (e->tunnel == NULL) {
        exchange_end(e);
        return;
    }
    e->stream = NULL;
    e->closing = true;
    if (e->err == 0 && rpc_tunnel_is_open(e->tunnel)) {
        loop_timer_start(&e->dial, EXCHANGE_DRAIN_MS);
    } else {
        rpc_tunnel_cut(e->tunnel);
    }
}

static const struct stream_ops exchange_stream_ops = {.on_open = exchange_on_open,
                                                      .on_data = exchange_on_data,
                                                      .on_writable = exchange_on_writable,
                                                      .on_close = exchange_on_close};

static void exchange_dial_cb(struct loop_timer *t)
{
    struct rpc_exchange *e = container_of(t, struct rpc_exchange, dial);
    char address[NET_TEXT_MAX];
    char why[sizeof e->why];

    if (e->stream == NULL) {
        rpc_tunnel_cut(e->tunnel);
        return;
    }
    (void)snprintf(why, sizeof why, "dial tcp %s: i/o timeout", net_addr_text(&e->target, address));
    exchange_fail(e, KVS_E_TIMEOUT, why);
}

/* --- the owner's side ------------------------------------------------------------------------- */

static int exchange_connect(struct rpc_exchange *e,
                            struct loop *l,
                            const struct rpc_proxy *proxy,
                            struct tls_context *tls)
{
    const struct rpc_tunnel_owner owner = {exchange_on_tunnel_end, e};
    const char *alpn = tls == NULL ? NULL : "http/1.1";
    int err;

    if (proxy == NULL) {
        return stream_connect(l, &e->target, tls, alpn, &exchange_stream_ops, e, &e->stream);
    }
    err = stream_await(l, e->target.host, tls, alpn, &exchange_stream_ops, e, &e->stream);
    if (err != 0) {
        return err;
    }
    err = rpc_tunnel_open(l, proxy, &e->target, e->stream, &owner, &e->tunnel);
    if (err != 0) {
        exchange_fail(e, err, kvs_strerror(err));
    }
    return 0;
}

static struct rpc_exchange *exchange_new(struct loop *l,
                                         const struct net_addr *target,
                                         struct kvs_view request,
                                         const struct rpc_exchange_ops *ops,
                                         void *ctx)
{
    static const char connect[] = "CONNECT ";
    struct rpc_exchange *e = kvs_calloc(1, sizeof *e);

    if (e == NULL) {
        return NULL;
    }
    e->ops = ops;
    e->ctx = ctx;
    e->target = *target;
    e->is_connect =
        request.len >= sizeof connect && memcmp(request.data, connect, sizeof connect - 1) == 0;
    buf_init(&e->text);
    arena_init(&e->arena, 0);
    llhttp_init(&e->parser, HTTP_RESPONSE, &exchange_settings);
    loop_timer_init(l, &e->dial, exchange_dial_cb);
    return e;
}

static void exchange_send(struct rpc_exchange *e, struct kvs_view request)
{
    stream_hear_out(e->stream); /* an answer may come before the request has left */
    loop_timer_start(&e->dial, EXCHANGE_DIAL_MS);
    if (stream_write(e->stream, request.data, request.len) != 0) {
        exchange_fail(e, KVS_E_NOMEM, "out of memory");
    }
}

struct rpc_exchange *rpc_exchange_start_on(struct loop *l,
                                           int socket,
                                           const struct net_addr *target,
                                           struct tls_context *tls,
                                           struct kvs_view request,
                                           const struct rpc_exchange_ops *ops,
                                           void *ctx)
{
    struct rpc_exchange *e = exchange_new(l, target, request, ops, ctx);

    if (e == NULL ||
        stream_await(l, target->host, tls, "http/1.1", &exchange_stream_ops, e, &e->stream) != 0) {
        (void)close(socket);
        kvs_free(e);
        return NULL;
    }
    stream_connect_on(e->stream, socket);
    exchange_send(e, request);
    return e;
}

int rpc_exchange_start_via(struct loop *l,
                           const struct rpc_proxy *proxy,
                           const struct net_addr *target,
                           struct tls_context *tls,
                           struct kvs_view request,
                           bool is_head,
                           const struct rpc_exchange_ops *ops,
                           void *ctx,
                           struct rpc_exchange **ret_exchange)
{
    struct rpc_exchange *e = exchange_new(l, target, request, ops, ctx);
    int err;

    if (e == NULL) {
        return KVS_E_NOMEM;
    }
    e->is_head = is_head;
    err = exchange_connect(e, l, proxy, tls);
    if (err != 0) {
        kvs_free(e);
        return err;
    }
    exchange_send(e, request);
    *ret_exchange = e;
    return 0;
}

int rpc_exchange_start(struct loop *l,
                       const struct net_addr *target,
                       struct tls_context *tls,
                       struct kvs_view request,
                       bool is_head,
                       const struct rpc_exchange_ops *ops,
                       void *ctx,
                       struct rpc_exchange **ret_exchange)
{
    return rpc_exchange_start_via(l, NULL, target, tls, request, is_head, ops, ctx, ret_exchange);
}

void rpc_exchange_reuse(struct rpc_exchange *e, void (*on_idle)(void *ctx))
{
    e->on_idle = on_idle;
}

void rpc_exchange_make_raw(struct rpc_exchange *e)
{
    e->answered = e->upgraded = true;
}

int rpc_exchange_write(struct rpc_exchange *e, struct kvs_view data)
{
    return e->closing ? KVS_E_CLOSED : stream_write(e->stream, data.data, data.len);
}

bool rpc_exchange_is_full(const struct rpc_exchange *e)
{
    return e->stream != NULL && stream_queued(e->stream) >= STREAM_QUEUE_HIGH;
}

bool rpc_exchange_is_sending(const struct rpc_exchange *e)
{
    return e->stream != NULL && stream_has_untaken(e->stream);
}

bool rpc_exchange_has_unread(const struct rpc_exchange *e)
{
    return e->stream != NULL && stream_has_unread(e->stream);
}

void rpc_exchange_pause(struct rpc_exchange *e)
{
    if (e->stream != NULL) {
        stream_pause(e->stream);
    }
}

void rpc_exchange_resume(struct rpc_exchange *e)
{
    if (e->stream != NULL) {
        stream_resume(e->stream);
    }
}

void rpc_exchange_close(struct rpc_exchange *e)
{
    if (!e->closing) {
        e->closing = true;
        stream_close_flush(e->stream);
    }
}

void rpc_exchange_cut(struct rpc_exchange *e, const char *why)
{
    exchange_fail(e, KVS_E_CLOSED, why);
    if (e->stream != NULL) {
        stream_close(e->stream);
    }
    if (e->tunnel != NULL) {
        rpc_tunnel_cut(e->tunnel);
    }
}
