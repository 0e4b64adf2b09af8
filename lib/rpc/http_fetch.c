#include "rpc/http_fetch.h"

#include "base/view.h"
#include "rpc/http_request.h"

enum { BYTES_DEFAULT = 8 << 20 };

static void
fetch_on_head(void *ctx, unsigned status, const struct rpc_http_field *fields, size_t n_fields)
{
    struct http_fetch *x = ctx;

    (void)fields;
    (void)n_fields;
    x->code = status;
}

static void fetch_on_data(void *ctx, struct kvs_view data)
{
    struct http_fetch *x = ctx;

    if (x->body.len + data.len > x->bytes_max) {
        rpc_exchange_cut(x->connection, "the response is too large");
        return;
    }
    buf_append_view(&x->body, data);
}

static void fetch_on_end(void *ctx, int err, const char *text)
{
    struct http_fetch *x = ctx;

    x->connection = NULL;
    loop_timer_stop(&x->timer);
    list_remove(&x->node);
    x->err = err == 0 && x->body.failed ? KVS_E_NOMEM : err;
    x->cb(x, err != 0 ? text : x->body.failed ? "out of memory" : NULL);
}

static void fetch_late(struct loop_timer *t)
{
    struct http_fetch *x = container_of(t, struct http_fetch, timer);

    http_fetch_cut(x, x->timeout_text != NULL ? x->timeout_text : "context deadline exceeded");
}

static bool fetch_write_fields(const struct http_fetch_options *o, struct buf *to)
{
    for (const struct rpc_http_field *f = o->fields; f != NULL && f->name != NULL; f++) {
        if (!http_request_field(to, view_str(f->name), view_str(f->value))) {
            return false;
        }
    }
    if (o->token != NULL) {
        if (!http_is_one_line(view_str(o->token))) {
            return false;
        }
        buf_printf(to, "Authorization: Bearer %s\r\n", o->token);
    }
    return o->agent == NULL ||
           http_request_field(to, VIEW_LITERAL("User-Agent"), view_str(o->agent));
}

static int fetch_write(const struct http_fetch_options *o, struct buf *to)
{
    if (!http_request_begin(to, o->method, o->path, o->target) || !fetch_write_fields(o, to)) {
        return KVS_E_INVALID;
    }
    if (o->body.len > 0) {
        buf_printf(to, "Content-Length: %zu\r\nContent-Type: application/json\r\n", o->body.len);
    }
    buf_append_str(to, "Accept: application/json, */*\r\nConnection: close\r\n\r\n");
    buf_append_view(to, o->body);
    return to->failed ? KVS_E_NOMEM : 0;
}

int http_fetch_start(struct http_fetch *x, const struct http_fetch_options *options)
{
    static const struct rpc_exchange_ops ops = {
        .on_head = fetch_on_head, .on_data = fetch_on_data, .on_end = fetch_on_end};
    BUF(request);
    int err;

    buf_clear(&x->body);
    x->code = 0;
    x->bytes_max = options->bytes_max != 0 ? options->bytes_max : BYTES_DEFAULT;
    x->timeout_text = options->timeout_text;
    err = fetch_write(options, &request);
    if (err == 0) {
        err = rpc_exchange_start_via(options->loop, options->via, options->target, options->tls,
                                     buf_view(&request), false, &ops, x, &x->connection);
    }
    if (err == 0) {
        loop_timer_init(options->loop, &x->timer, fetch_late);
        loop_timer_start(&x->timer, options->timeout_ms);
        if (options->among != NULL) {
            list_push_back(options->among, &x->node);
        }
    }
    return err;
}

void http_fetch_cut(struct http_fetch *x, const char *why)
{
    if (x->connection != NULL) {
        rpc_exchange_cut(x->connection, why);
    }
}

void http_fetch_init(struct http_fetch *x, void (*cb)(struct http_fetch *x, const char *failure))
{
    *x = (struct http_fetch){.cb = cb};
    buf_init(&x->body);
    list_init(&x->node);
}

void http_fetch_fini(struct http_fetch *x)
{
    buf_fini(&x->body);
}
