#include "kube/api/users/exchange.h"

#include <stdio.h>

#include "base/view.h"
#include "kube/api/relay/relay.h"
#include "kube/object/text/url.h"

enum { ANSWER_MAX = 8 << 20 };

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

static void
exchange_on_head(void *ctx, unsigned status, const struct rpc_http_field *fields, size_t n_fields)
{
    struct api_exchange *x = ctx;

    (void)fields;
    (void)n_fields;
    x->code = status;
}

static void exchange_on_data(void *ctx, struct kvs_view data)
{
    struct api_exchange *x = ctx;

    if (x->body.len + data.len > ANSWER_MAX) {
        rpc_exchange_cut(x->connection, "the response is too large");
        return;
    }
    buf_append_view(&x->body, data);
}

static void exchange_on_end(void *ctx, int err, const char *text)
{
    struct api_exchange *x = ctx;

    x->connection = NULL;
    loop_timer_stop(&x->timer);
    list_remove(&x->node);
    x->err = err == 0 && x->body.failed ? KVS_E_NOMEM : err;
    x->cb(x, err != 0 ? text : x->body.failed ? "out of memory" : NULL);
}

static void exchange_late(struct loop_timer *t)
{
    api_exchange_cut(container_of(t, struct api_exchange, timer), "context deadline exceeded");
}

static int exchange_write(const struct api_exchange_options *o, struct buf *to)
{
    if (!http_request_begin(to, o->method, o->path, o->target)) {
        return KVS_E_INVALID;
    }
    buf_append_view(to, o->field);
    if (o->body.len > 0) {
        buf_printf(to, "Content-Length: %zu\r\nContent-Type: application/json\r\n", o->body.len);
    }
    buf_append_str(to, "Accept: application/json, */*\r\nConnection: close\r\n\r\n");
    buf_append_view(to, o->body);
    return to->failed ? KVS_E_NOMEM : 0;
}

int api_exchange_start(struct api_exchange *x, const struct api_exchange_options *options)
{
    static const struct rpc_exchange_ops ops = {
        .on_head = exchange_on_head, .on_data = exchange_on_data, .on_end = exchange_on_end};
    BUF(request);
    int err;

    buf_clear(&x->body);
    x->code = 0;
    err = exchange_write(options, &request);
    if (err == 0) {
        err = rpc_exchange_start_via(options->loop, options->via, options->target, options->tls,
                                     buf_view(&request), false, &ops, x, &x->connection);
    }
    if (err == 0) {
        loop_timer_init(options->loop, &x->timer, exchange_late);
        loop_timer_start(&x->timer, options->timeout_ms);
        if (options->among != NULL) {
            list_push_back(options->among, &x->node);
        }
    }
    return err;
}

void api_exchange_cut(struct api_exchange *x, const char *why)
{
    if (x->connection != NULL) {
        rpc_exchange_cut(x->connection, why);
    }
}

void api_exchange_init(struct api_exchange *x,
                       void (*cb)(struct api_exchange *x, const char *failure))
{
    *x = (struct api_exchange){.cb = cb};
    buf_init(&x->body);
    list_init(&x->node);
}

void api_exchange_fini(struct api_exchange *x)
{
    buf_fini(&x->body);
}
