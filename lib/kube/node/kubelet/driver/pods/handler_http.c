/* httpGet of probes and hooks. Each request and each redirect uses a new connection. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/kubelet/driver/pods/handlers_int.h"

static void http_send(struct handler *t);

static void http_fail(struct handler *t, struct kvs_view why)
{
    BUF(text);

    kubelet_http_get_name(&t->get, &text);
    buf_append_view(&text, why);
    handler_set_result(t, KUBELET_PROBE_FAILED, "%.*s", PRINT_VIEW(buf_view(&text)));
}

static struct kvs_view location_of(const struct rpc_http_field *fields, size_t n_fields)
{
    for (size_t i = 0; i < n_fields; i++) {
        if (strcmp(fields[i].name, "location") == 0) {
            return view_str(fields[i].value);
        }
    }
    return view_make(NULL, 0);
}

/* A hook succeeds with any status code. */
static void http_judge(struct handler *t, unsigned status)
{
    if (t->is_hook || (status >= 200 && status < 300)) {
        handler_set_result(t, KUBELET_PROBE_OK, "%s", "");
    } else if (status >= 300 && status < 400) {
        handler_set_result(t, KUBELET_PROBE_WARNING, "Probe terminated redirects, Response body: ");
        t->warns = true;
    } else {
        handler_set_result(t, KUBELET_PROBE_FAILED, "HTTP probe failed with statuscode: %u",
                           status);
    }
}

static void
http_on_head(void *ctx, unsigned status, const struct rpc_http_field *fields, size_t n_fields)
{
    struct handler *t = ctx;
    BUF(why);

    switch (kubelet_http_get_redirect(&t->get, status, location_of(fields, n_fields), &why)) {
    case KUBELET_REDIRECT_FOLLOWED:
        t->redirected = true;
        break;
    case KUBELET_REDIRECT_FAILED:
        http_fail(t, buf_view(&why));
        break;
    case KUBELET_REDIRECT_NONE:
        http_judge(t, status);
        break;
    }
    if (!t->warns) {
        rpc_exchange_close(t->exchange);
    }
}

static void http_on_data(void *ctx, struct kvs_view data)
{
    struct handler *t = ctx;
    size_t len = strlen(t->output);

    (void)snprintf(t->output + len, sizeof t->output - len, "%.*s", PRINT_VIEW(data));
    if (len + data.len >= sizeof t->output) {
        rpc_exchange_close(t->exchange);
    }
}

/* How different OpenSSL versions report a plain-text response to a handshake. */
static bool is_plain_http(int err, const char *text)
{
    return err == KVS_E_TLS && (strstr(text, "wrong version number") != NULL ||
                                strstr(text, "packet length too long") != NULL);
}

static void http_tell_fallback(struct handler *t)
{
    char address[NET_TEXT_MAX];
    char text[NET_TEXT_MAX + 100];

    (void)snprintf(
        text, sizeof text,
        "request to HTTPS lifecycle hook %s got HTTP response, retry with HTTP succeeded",
        net_addr_text(&t->address, address));
    pod_event(t->pod, KUBELET_WHOLE_POD, true, "LifecycleHTTPFallback", text);
}

static void http_on_end(void *ctx, int err, const char *text)
{
    struct handler *t = ctx;
    const char *why = text != NULL ? text : "";
    bool stopping = t->pod->kubelet->stopping;

    t->exchange = NULL;
    if (is_plain_http(err, why)) {
        why = "http: server gave HTTP response to HTTPS client";
        if (t->is_hook && !t->get.fell_back) { /* hooks once ignored their scheme */
            t->get.tls = false;
            t->get.fell_back = true;
            t->redirected = true;
        }
    }
    if (t->redirected && !t->over && !stopping) {
        t->redirected = false;
        http_send(t);
        return;
    }
    http_fail(t, view_str(why));
    if (t->get.fell_back && t->answer == KUBELET_PROBE_OK && !stopping) {
        http_tell_fallback(t);
    }
    handler_finish(t);
}

static const struct rpc_exchange_ops http_ops = {
    .on_head = http_on_head, .on_data = http_on_data, .on_end = http_on_end};

static void http_send(struct handler *t)
{
    struct kubelet *k = t->pod->kubelet;
    BUF(request);
    BUF(why);

    t->address.port = t->get.port;
    if (!kubelet_http_get_write(&t->get, handler_action(t, "httpGet"), &request, &why)) {
        http_fail(t, buf_view(&why));
        handler_finish(t);
    } else if (rpc_exchange_start(k->loop, &t->address, t->get.tls ? k->probe_tls : NULL,
                                  buf_view(&request), false, &http_ops, t, &t->exchange) != 0) {
        handler_set_result(t, KUBELET_PROBE_BROKEN, "the request could not be made");
        handler_finish(t);
    }
}

void try_http(struct handler *t)
{
    kubelet_http_get_init(&t->get, handler_action(t, "httpGet"), t->address.host, t->address.port,
                          t->is_hook);
    http_send(t);
}

void try_http_time_out(struct handler *t)
{
    http_fail(t, VIEW_LITERAL(
                     "context deadline exceeded (Client.Timeout exceeded while awaiting headers)"));
    rpc_exchange_cut(t->exchange, "timeout");
}
