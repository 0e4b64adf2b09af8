/* httpGet of probes and hooks. Each request and each redirect uses a new connection. */
#include <stdio.h>
#include <string.h>

#include "base/view.h"
#include "kube/node/kubelet/driver/pods/handlers_int.h"

enum { REDIRECTS_MAX = 10 }; /* the child stops earlier by itself */

static void http_fail(struct handler *t, struct kvs_view why)
{
    BUF(text);

    kubelet_http_get_name(&t->get, &text);
    buf_append_view(&text, why);
    handler_set_result(t, KUBELET_PROBE_FAILED, "%.*s", PRINT_VIEW(buf_view(&text)));
}

/* A hook succeeds with any status code. */
static void http_judge(struct handler *t, unsigned status)
{
    if (t->is_hook || (status >= 200 && status < 300)) {
        handler_set_result(t, KUBELET_PROBE_OK, "%s", "");
    } else if (status >= 300 && status < 400) {
        handler_set_result(t, KUBELET_PROBE_WARNING, "Probe terminated redirects, Response body: ");
    } else {
        handler_set_result(t, KUBELET_PROBE_FAILED, "HTTP probe failed with statuscode: %u",
                           status);
    }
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

static void http_send(struct handler *t)
{
    struct kubelet_http_get flat = t->get;
    BUF(why);

    parse_job_stop(t->pod->kubelet, &t->job);
    t->address.port = t->get.port;
    buf_init(&flat.target);
    buf_clear(&t->request);
    buf_append(&t->request, &flat, sizeof flat);
    buf_append_view(&t->request, buf_view(&t->get.target));
    if (kubelet_http_get_write(&t->get, handler_action(t, "httpGet"), &t->request, &why)) {
        handler_dial(t);
    } else {
        http_fail(t, buf_view(&why));
        handler_finish(t);
    }
}

/* True if the answer calls for another request. The child cannot change its host. */
static bool http_prepare_next(struct kubelet_http_get *g, const struct channel_message *m)
{
    if (m->type == PARSED_NO_TLS && g->is_hook &&
        !g->fell_back) { /* hooks once ignored their scheme */
        g->tls = false;
        g->fell_back = true;
        return true;
    }
    if (m->type != PARSED_REDIRECT || ++g->redirects > REDIRECTS_MAX) {
        return false;
    }
    g->port = (uint16_t)m->number;
    g->tls = (m->number & PARSED_TLS_BIT) != 0;
    g->left_host = (m->number & PARSED_LEFT_HOST_BIT) != 0;
    buf_clear(&g->target);
    buf_append_view(&g->target, m->bytes);
    return true;
}

static void http_on_answer(struct parse_job *job, const struct channel_message *m)
{
    struct handler *t = container_of(job, struct handler, job);
    size_t len = strlen(t->output);
    bool wants_body = false;

    if (http_prepare_next(&t->get, m)) {
        http_send(t);
        return;
    }
    if (m->type == PARSED_STATUS) {
        http_judge(t, m->number);
        wants_body = t->answer == KUBELET_PROBE_WARNING;
    } else if (m->type == PARSED_DATA) {
        (void)snprintf(t->output + len, sizeof t->output - len, "%.*s", PRINT_VIEW(m->bytes));
        wants_body = m->number == PARSED_GOES_ON && len + m->bytes.len < sizeof t->output;
    } else if (m->type == PARSED_NO_TLS) {
        http_fail(t, view_str("http: server gave HTTP response to HTTPS client"));
    } else {
        http_fail(t, m->bytes);
    }
    if (wants_body) {
        handler_ask(t, (struct channel_message){.type = PARSE_MORE}, -1);
        return;
    }
    if (t->get.fell_back && t->answer == KUBELET_PROBE_OK) {
        http_tell_fallback(t);
    }
    handler_finish(t);
}

static void http_ask(struct handler *t, int socket)
{
    handler_ask(
        t,
        (struct channel_message){PARSE_HTTP, (uint32_t)t->get.target.len, 0, buf_view(&t->request)},
        socket);
}

static void http_give_up(struct handler *t, const char *why)
{
    http_fail(
        t, view_str(
               why != NULL
                   ? why
                   : "context deadline exceeded (Client.Timeout exceeded while awaiting headers)"));
}

void try_http(struct handler *t)
{
    static const struct handler_protocol http = {http_ask, http_give_up};

    t->protocol = &http;
    t->job.on_answer = http_on_answer;
    kubelet_http_get_init(&t->get, handler_action(t, "httpGet"), t->address.host, t->address.port,
                          t->is_hook);
    http_send(t);
}
