/* What a pod wants to have asked of its containers, for probes and around their start and end: a
 * command inside, or a request over the network. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/pb_wire.h"
#include "base/view.h"
#include "loop/stream.h"
#include "handlers.h"
#include "rpc/rpc_client.h"
#include "rpc/rpc_exchange.h"

enum { OUTPUT_MAX = 1024, SERVING = 1, EXEC_SLACK_MS = 2000 };

struct trying {
    struct pod *pod;
    int container;
    handler_done_fn *done;
    void *ctx;
    enum kubelet_probe_answer answer;
    char output[OUTPUT_MAX];
    bool sleeps; /* it only has to wait */
    bool over;   /* the answer is known; what is still open is being closed */
    struct loop_timer timeout;
    struct loop_task end;
    struct rpc_exchange *exchange;
    struct stream *stream;
    struct rpc_client *client;
    struct rpc_client_call call;
    unsigned code;
};

/* --- the end ---------------------------------------------------------------------------------- */

static void trying_end(struct loop_task *task)
{
    struct trying *t = container_of(task, struct trying, end);
    struct pod *p = t->pod;

    rpc_client_free(t->client);
    t->done(t->ctx, t->answer, t->output);
    pod_release(p);
    kvs_free(t);
    pod_step(p);
}

/* The first answer counts. */
static void trying_know(struct trying *t, enum kubelet_probe_answer answer, const char *output)
{
    if (!t->over) {
        t->over = true;
        t->answer = answer;
        (void)snprintf(t->output, sizeof t->output, "%s", output);
        loop_timer_stop(&t->timeout);
    }
}

static void trying_finish(struct trying *t)
{
    loop_task_init(&t->end, trying_end);
    loop_task_post(t->pod->kubelet->loop, &t->end);
}

static void trying_timeout(struct loop_timer *timer)
{
    struct trying *t = container_of(timer, struct trying, timeout);

    if (t->sleeps) {
        trying_know(t, KUBELET_PROBE_OK, "");
        trying_finish(t);
        return;
    }
    trying_know(t, KUBELET_PROBE_FAILED, "context deadline exceeded");
    if (t->exchange != NULL) {
        rpc_exchange_close(t->exchange);
    } else if (t->stream != NULL) {
        stream_close(t->stream);
    }
}

/* --- commands --------------------------------------------------------------------------------- */

static void exec_done(void *ctx, const struct cri_result *result)
{
    struct trying *t = ctx;
    const Cri__ExecSyncResponse *out = result->answer;
    char text[OUTPUT_MAX];

    if (out != NULL) {
        (void)snprintf(text, sizeof text, "%.*s%.*s", (int)out->stdout.len,
                       out->stdout.len > 0 ? (const char *)out->stdout.data : "",
                       (int)out->stderr.len,
                       out->stderr.len > 0 ? (const char *)out->stderr.data : "");
        trying_know(t, out->exit_code == 0 ? KUBELET_PROBE_OK : KUBELET_PROBE_FAILED, text);
    } else {
        trying_know(t,
                    result->status == RPC_DEADLINE_EXCEEDED ? KUBELET_PROBE_FAILED
                                                            : KUBELET_PROBE_BROKEN,
                    result->text);
    }
    trying_finish(t);
}

static void try_exec(struct trying *t, yyjson_mut_val *exec, int64_t timeout_ms)
{
    yyjson_mut_val *command = kube_json_get(exec, "command");
    const char **words = kvs_calloc(yyjson_mut_arr_size(command) + 1, sizeof *words);
    Cri__ExecSyncRequest request = {.container_id = t->pod->worker->containers[t->container].run.id,
                                    .timeout = (timeout_ms + 999) / 1000};
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *word;

    kvs_assert(words != NULL);
    yyjson_mut_arr_iter_init(command, &iter);
    while ((word = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        words[request.n_cmd++] = cri_text(yyjson_mut_get_str(word));
    }
    request.cmd = words;
    cri_call(t->pod->kubelet->cri, CRI_EXEC_SYNC, &request, (unsigned)timeout_ms + EXEC_SLACK_MS,
             exec_done, t);
    kvs_free(words);
}

/* --- where ------------------------------------------------------------------------------------ */

/* A number, or the name of one of the container's ports; 0: there is none. */
static uint16_t port_of(const struct trying *t, yyjson_mut_val *port)
{
    yyjson_mut_val *ports = kube_json_get(pod_container(t->pod, t->container), "ports");
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *item;

    if (!yyjson_mut_is_str(port)) {
        return (uint16_t)yyjson_mut_get_uint(port);
    }
    yyjson_mut_arr_iter_init(ports, &iter);
    while ((item = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_is(item, "name", yyjson_mut_get_str(port))) {
            return (uint16_t)kube_json_get_int(item, "containerPort", 0);
        }
    }
    return 0;
}

/* The pod, unless the probe names another host. */
static struct net_addr address_of(const struct trying *t, yyjson_mut_val *handler)
{
    struct net_addr a = {.port = port_of(t, kube_json_get(handler, "port"))};
    struct kvs_view host = kube_json_get_str(handler, "host");

    (void)snprintf(a.host, sizeof a.host, "%s",
                   host.len > 0                   ? (const char *)host.data
                   : t->pod->worker->host_network ? t->pod->kubelet->node.machine.address
                                                  : cri_text(t->pod->worker->ip));
    return a;
}

/* --- HTTP ------------------------------------------------------------------------------------- */

static void
http_on_head(void *ctx, unsigned status, const struct rpc_http_field *fields, size_t n_fields)
{
    struct trying *t = ctx;
    char text[64];

    (void)fields;
    (void)n_fields;
    (void)snprintf(text, sizeof text, "HTTP probe failed with statuscode: %u", status);
    trying_know(t, status >= 200 && status < 400 ? KUBELET_PROBE_OK : KUBELET_PROBE_FAILED, text);
    rpc_exchange_close(t->exchange);
}

static void http_on_data(void *ctx, struct kvs_view data)
{
    (void)ctx;
    (void)data;
}

static void http_on_writable(void *ctx)
{
    (void)ctx;
}

static void http_on_end(void *ctx, int err, const char *text)
{
    struct trying *t = ctx;

    (void)err;
    t->exchange = NULL;
    trying_know(t, KUBELET_PROBE_FAILED, text != NULL ? text : "");
    trying_finish(t);
}

static const struct rpc_exchange_ops http_ops = {.on_head = http_on_head,
                                                 .on_data = http_on_data,
                                                 .on_writable = http_on_writable,
                                                 .on_end = http_on_end};

static void write_fields(yyjson_mut_val *headers, struct buf *to)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *header;

    yyjson_mut_arr_iter_init(headers, &iter);
    while ((header = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        buf_append_view(to, kube_json_get_str(header, "name"));
        buf_append_str(to, ": ");
        buf_append_view(to, kube_json_get_str(header, "value"));
        buf_append_str(to, "\r\n");
    }
}

static bool has_host(yyjson_mut_val *headers)
{
    yyjson_mut_arr_iter iter;
    yyjson_mut_val *header;

    yyjson_mut_arr_iter_init(headers, &iter);
    while ((header = yyjson_mut_arr_iter_next(&iter)) != NULL) {
        if (kube_json_is(header, "name", "Host")) {
            return true;
        }
    }
    return false;
}

static int try_http(struct trying *t, yyjson_mut_val *get)
{
    struct kubelet *k = t->pod->kubelet;
    struct net_addr target = address_of(t, get);
    yyjson_mut_val *headers = kube_json_get(get, "httpHeaders");
    const char *path = cri_text(kube_json_get_str(get, "path").data);
    bool tls = kube_json_is(get, "scheme", "HTTPS");
    char host[NET_TEXT_MAX];
    struct buf request;
    int err;

    buf_init(&request);
    buf_printf(&request, "GET %s%s HTTP/1.1\r\n", path[0] == '/' ? "" : "/", path);
    if (!has_host(headers)) {
        buf_printf(&request, "Host: %s\r\n", net_addr_text(&target, host));
    }
    buf_append_str(&request, "User-Agent: kube-probe/1.32\r\nAccept: */*\r\nConnection: close\r\n");
    write_fields(headers, &request);
    buf_append_str(&request, "\r\n");
    err = request.failed
              ? KVS_E_NOMEM
              : rpc_exchange_start(k->loop, &target, tls ? k->probe_tls : NULL, buf_view(&request),
                                   false, &http_ops, t, &t->exchange);
    buf_fini(&request);
    return err;
}

/* --- TCP -------------------------------------------------------------------------------------- */

static void tcp_on_open(void *ctx)
{
    struct trying *t = ctx;

    trying_know(t, KUBELET_PROBE_OK, "");
    stream_close(t->stream);
}

static void tcp_on_data(void *ctx, struct kvs_view data)
{
    (void)ctx;
    (void)data;
}

static void tcp_on_close(void *ctx, int err, const char *text)
{
    struct trying *t = ctx;

    (void)err;
    t->stream = NULL;
    trying_know(t, KUBELET_PROBE_FAILED, text != NULL ? text : "");
    trying_finish(t);
}

static const struct stream_ops tcp_ops = {
    .on_open = tcp_on_open, .on_data = tcp_on_data, .on_close = tcp_on_close};

static int try_tcp(struct trying *t, yyjson_mut_val *socket)
{
    struct net_addr target = address_of(t, socket);

    return stream_connect(t->pod->kubelet->loop, &target, NULL, NULL, &tcp_ops, t, &t->stream);
}

/* --- gRPC: grpc.health.v1.Health -------------------------------------------------------------- */

static void grpc_done(struct rpc_client_call *call,
                      enum rpc_status status,
                      const char *text,
                      struct kvs_view response)
{
    struct trying *t = container_of(call, struct trying, call);
    const uint8_t *at = response.data;
    bool serving = status == RPC_OK && response.len == 2 && at[0] == 1 << 3 && at[1] == SERVING;
    char why[OUTPUT_MAX];

    (void)snprintf(why, sizeof why, "%s",
                   status != RPC_OK ? text : "service unhealthy (responded with another status)");
    trying_know(t, serving ? KUBELET_PROBE_OK : KUBELET_PROBE_FAILED, why);
    trying_finish(t);
}

static int try_grpc(struct trying *t, yyjson_mut_val *grpc, int64_t timeout_ms)
{
    struct rpc_client_options options = {.target = address_of(t, grpc), .wait_for_ready = false};
    struct kvs_view service = kube_json_get_str(grpc, "service");
    uint8_t request[300];
    size_t len = 0;
    int err = rpc_client_new(t->pod->kubelet->loop, &options, &t->client);

    if (service.len > 0 && service.len < 256) {
        len = (size_t)(pb_put_bytes(request, 1, service) - request);
    }
    t->call = (struct rpc_client_call){.on_done = grpc_done};
    return err != 0 ? err
                    : rpc_client_unary(t->client, &t->call, "/grpc.health.v1.Health/Check",
                                       view_make(request, len), (unsigned)timeout_ms);
}

/* --- all of them ------------------------------------------------------------------------------ */

static int trying_begin(struct trying *t, yyjson_mut_val *handler, int64_t timeout_ms)
{
    yyjson_mut_val *exec = kube_json_get(handler, "exec");
    yyjson_mut_val *get = kube_json_get(handler, "httpGet");
    yyjson_mut_val *socket = kube_json_get(handler, "tcpSocket");
    yyjson_mut_val *sleep = kube_json_get(handler, "sleep");

    if (exec != NULL) {
        try_exec(t, exec, timeout_ms);
        return 0;
    }
    if (sleep != NULL) {
        t->sleeps = true;
        loop_timer_start(&t->timeout, (uint64_t)kube_json_get_int(sleep, "seconds", 0) * 1000 + 1);
        return 0;
    }
    if (get != NULL || socket != NULL) {
        loop_timer_start(&t->timeout, timeout_ms > 0 ? (uint64_t)timeout_ms : 1);
        return get != NULL ? try_http(t, get) : try_tcp(t, socket);
    }
    return try_grpc(t, kube_json_get(handler, "grpc"), timeout_ms);
}

void handler_call(struct pod *p,
                  int container,
                  yyjson_mut_val *handler,
                  int64_t timeout_ms,
                  handler_done_fn *done,
                  void *ctx)
{
    struct trying *t = kvs_calloc(1, sizeof *t);
    int err;

    kvs_assert(t != NULL); /* whoever waits for it would wait for ever */
    t->pod = p;
    t->container = container;
    t->done = done;
    t->ctx = ctx;
    p->under_way++;
    loop_timer_init(p->kubelet->loop, &t->timeout, trying_timeout);
    err = trying_begin(t, handler, timeout_ms);
    if (err != 0) {
        trying_know(t, KUBELET_PROBE_BROKEN, kvs_strerror(err));
        trying_finish(t);
    }
}
