#include "cluster/backup/http.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "kube/object/text/ip.h"
#include "kube/object/text/url.h"
#include "loop/tls.h"
#include "rpc/rpc_exchange.h"

static const char *unescape(const char *text)
{
    BUF(plain);

    for (; *text != '\0'; text++) {
        if (*text == '%' && isxdigit((uint8_t)text[1]) && isxdigit((uint8_t)text[2])) {
            buf_append_u8(&plain, (uint8_t)strtoul(textf("%.2s", text + 1), NULL, 16));
            text += 2;
        } else {
            buf_append_u8(&plain, (uint8_t)*text);
        }
    }
    return text_take(&plain).data;
}

const struct http_server *http_server_parse(const char *url)
{
    struct http_server *s = scratch_alloc(sizeof *s);
    bool is_tls = view_starts_with(view_str(url), "https://");
    struct kube_url parts;
    BUF(why);

    if ((!is_tls && !view_starts_with(view_str(url), "http://")) ||
        !kube_url_parse(view_str(url), &parts, &why) || parts.path.len > 1 || parts.query.len > 0) {
        return NULL;
    }
    s->host = text_of(parts.host);
    s->user = unescape(text_of(parts.user));
    if (net_addr_parse(s->host, &s->address) != 0 &&
        net_addr_parse(textf("%s:%d", s->host, is_tls ? 443 : 80), &s->address) != 0) {
        return NULL;
    }
    s->address.tls = is_tls;
    return *s->address.host != '\0' ? s : NULL;
}

bool http_is_direct(const struct http_server *server, const char *no_proxy)
{
    const char *host = server->address.host;
    const char *const names[] = {textf(".%s", host), textf(".%s:%u", host, server->address.port)};
    const char *list = textf("localhost,127.0.0.0/8,::1,%s", no_proxy);
    struct kube_ip_range range;
    struct kvs_view item;
    struct kube_ip ip;

    while (view_next_item(&list, &item)) {
        const char *end = textf(".%s", text_of(view_trim(item, "*.[]")));

        if (view_equal_str(item, "*") ||
            (kube_ip_parse(view_str(host), &ip) && kube_ip_range_parse(item, &range) &&
             kube_ip_range_has(&range, &ip))) {
            return true;
        }
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
            if (strlen(names[i]) >= strlen(end) &&
                strcasecmp(strchr(names[i], '\0') - strlen(end), end) == 0) {
                return true;
            }
        }
    }
    return false;
}

const char *http_proxy_fields(const struct http_server *proxy)
{
    return *proxy->user != '\0'
               ? textf("Proxy-Authorization: Basic %s\r\n", text_base64(view_str(proxy->user)))
               : "";
}

struct transfer {
    struct http_call *call;
    struct loop *loop;
    struct rpc_exchange *exchange;
    struct loop_timer timer;
};

static void on_head(void *ctx, unsigned code, const struct rpc_http_field *fields, size_t n_fields)
{
    struct http_call *c = ((struct transfer *)ctx)->call;

    c->code = code;
    for (size_t i = 0; i < n_fields; i++) {
        if (text_is(fields[i].name, "etag")) {
            c->etag = textf("%.200s", fields[i].value);
        } else if (text_is(fields[i].name, "content-range")) {
            c->content_range = textf("%.200s", fields[i].value);
        } else if (text_is(fields[i].name, "location")) {
            c->location = textf("%s", fields[i].value);
        } else if (text_is(fields[i].name, "date")) {
            c->clock_ahead_s = text_date_ahead_s(fields[i].value);
        }
    }
}

static void on_data(void *ctx, struct kvs_view data)
{
    struct transfer *t = ctx;

    buf_append_view(t->call->response, data);
    if (t->call->response->len > t->call->response_bytes_max) {
        rpc_exchange_cut(t->exchange, "the response is too large");
    }
}

static void on_end(void *ctx, int err, const char *text)
{
    struct transfer *t = ctx;
    struct http_call *c = t->call;
    uint8_t *end = buf_reserve(c->response, 1);

    if (err != 0 || end == NULL) {
        c->code = 0;
        c->failure = textf("%s", err != 0 ? text : "out of memory");
    } else {
        *end = '\0';
    }
    loop_timer_stop(&t->timer);
    loop_stop(t->loop);
}

static void on_timeout(struct loop_timer *timer)
{
    struct transfer *t = container_of(timer, struct transfer, timer);

    t->call->is_late = true;
    rpc_exchange_cut(t->exchange, textf("no complete answer within %u s", t->call->timeout_s));
}

/* Proxies seldom allow tunnels to other ports than 443, so plain HTTP is sent to them as it is. */
static int start(struct transfer *t, struct tls_context *tls, struct tls_context *proxy_tls)
{
    static const struct rpc_exchange_ops ops = {
        .on_head = on_head, .on_data = on_data, .on_end = on_end};
    const struct http_call *c = t->call;
    struct rpc_proxy proxy = {.tls = proxy_tls, .fields = ""};
    bool is_forwarded = c->proxy != NULL && tls == NULL;
    struct kvs_view head;

    if (c->proxy != NULL) {
        proxy.address = c->proxy->address;
        proxy.fields = http_proxy_fields(c->proxy);
    }
    head = view_str(textf("%s %s%s HTTP/1.1\r\n%s%sUser-Agent: keelson\r\nContent-Length: %zu\r\n"
                          "Connection: close\r\n\r\n",
                          c->method, is_forwarded ? textf("http://%s", c->server->host) : "",
                          c->target, c->fields, is_forwarded ? proxy.fields : "", c->body.len));
    if (is_forwarded) {
        return rpc_exchange_start(t->loop, &proxy.address, proxy_tls, head, false, &ops, t,
                                  &t->exchange);
    }
    return rpc_exchange_start_via(t->loop, c->proxy != NULL ? &proxy : NULL, &c->server->address,
                                  tls, head, false, &ops, t, &t->exchange);
}

void http_perform(struct http_call *c)
{
    const struct tls_options options = {.ca_text = *c->ca != '\0' ? c->ca : NULL,
                                        .insecure_skip_verify = c->accepts_any_server};
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    bool proxy_has_tls = c->proxy != NULL && c->proxy->address.tls;
    struct transfer t = {.call = c};
    struct tls_context *tls = NULL;

    buf_clear(c->response);
    c->code = 0;
    c->is_late = false;
    c->clock_ahead_s = 0;
    c->etag = c->content_range = c->location = "";
    if (((c->server->address.tls || proxy_has_tls) &&
         tls_context_new_client(&options, &tls, &error) != 0) ||
        loop_new(&t.loop) != 0 ||
        start(&t, c->server->address.tls ? tls : NULL, proxy_has_tls ? tls : NULL) != 0) {
        c->failure = textf("%s", error.msg);
    } else {
        if (c->body.len > 0 && rpc_exchange_write(t.exchange, c->body) == KVS_E_NOMEM) {
            rpc_exchange_cut(t.exchange, "out of memory");
        }
        loop_timer_init(t.loop, &t.timer, on_timeout);
        loop_timer_start(&t.timer, (uint64_t)c->timeout_s * 1000);
        loop_run(t.loop);
    }
    if (t.loop != NULL) {
        loop_free(t.loop);
    }
    tls_context_free(tls);
}
