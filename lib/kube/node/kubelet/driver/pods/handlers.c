/* Runs the actions of probes and lifecycle hooks: a command in the container, or a network
 * request. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/saturate.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/pods/handlers_int.h"
#include "loop/handover.h"

enum { SERVING = 1, DIAL_MS = 30000 };

yyjson_mut_val *handler_action(const struct handler *t, const char *kind)
{
    yyjson_mut_val *container = pod_container(t->pod, t->container);
    yyjson_mut_val *parent = t->is_hook ? kube_json_get(container, "lifecycle") : container;

    return kube_json_get(kube_json_get(parent, t->name), kind);
}

/* --- completion ------------------------------------------------------------------------------- */

static void handler_end(struct loop_task *task)
{
    struct handler *t = container_of(task, struct handler, end);
    struct pod *p = t->pod;

    buf_fini(&t->request);
    kubelet_http_get_fini(&t->get);
    t->done(t->ctx, t->answer, t->output);
    pod_release(p);
    kvs_free(t);
    pod_step(p);
}

void handler_set_result(struct handler *t,
                        enum kubelet_probe_answer answer,
                        const char *format,
                        ...)
{
    va_list args;

    if (!t->over) {
        t->over = true;
        t->answer = answer;
        va_start(args, format);
        (void)vsnprintf(t->output, sizeof t->output, format, args);
        va_end(args);
    }
}

void handler_finish(struct handler *t)
{
    kvs_assert(!list_empty(&t->node));
    list_remove(&t->node);
    loop_timer_stop(&t->timeout);
    parse_job_stop(t->pod->kubelet, &t->job);
    loop_task_init(&t->end, handler_end);
    loop_task_post(t->pod->kubelet->loop, &t->end);
}

static void handler_timeout(struct loop_timer *timer)
{
    struct handler *t = container_of(timer, struct handler, timeout);
    char address[NET_TEXT_MAX];

    if (t->job.waits && kubelet_parser_is_stuck(t->pod->kubelet)) {
        handler_set_result(t, KUBELET_PROBE_BROKEN, PARSER_UNAVAILABLE);
    } else if (t->protocol != NULL) {
        t->protocol->fail(t, NULL);
    } else if (t->stream != NULL) {
        handler_set_result(t, KUBELET_PROBE_FAILED, "dial tcp %s: i/o timeout",
                           net_addr_text(&t->address, address));
    } else {
        handler_set_result(t, KUBELET_PROBE_OK, "%s", ""); /* a sleep action has ended */
    }
    if (t->stream != NULL) {
        stream_close(t->stream);
    } else {
        handler_finish(t);
    }
}

/* --- commands --------------------------------------------------------------------------------- */

/* Appends the command's words, separated by spaces. */
static void write_command(const struct handler *t, struct buf *to)
{
    JSON_EACH(word, kube_json_get(handler_action(t, "exec"), "command")) {
        buf_append_str(to, to->len > 0 ? " " : "");
        buf_append_view(to, kube_json_str(word));
    }
}

static void exec_ended(struct handler *t, int exit_code, struct kvs_view out, struct kvs_view err)
{
    const struct kubelet_worker *w = t->pod->worker;
    BUF(command);

    if (exit_code == 0 || !t->is_hook) {
        handler_set_result(t, exit_code == 0 ? KUBELET_PROBE_OK : KUBELET_PROBE_FAILED, "%.*s%.*s",
                           PRINT_VIEW(out), PRINT_VIEW(err));
        return;
    }
    write_command(t, &command);
    handler_set_result(
        t, KUBELET_PROBE_FAILED,
        "Exec lifecycle hook ([%.*s]) for Container \"%s\" in Pod \"%s_%s(%s)\" failed - "
        "error: command exited with %d: %.*s%.*s",
        PRINT_VIEW(buf_view(&command)), w->containers[t->container].name, w->name, w->namespace,
        w->uid, exit_code, PRINT_VIEW(out), PRINT_VIEW(err));
}

static void exec_timed_out(struct handler *t)
{
    BUF(command);

    write_command(t, &command);
    handler_set_result(t, KUBELET_PROBE_FAILED,
                       "command timed out: \"%.*s\" timed out after %" PRId64 "s",
                       PRINT_VIEW(buf_view(&command)), t->timeout_ms / 1000);
}

static void exec_done(void *ctx, const struct cri_result *result)
{
    struct handler *t = ctx;
    const Cri__ExecSyncResponse *out = result->answer;

    if (out != NULL) {
        exec_ended(t, out->exit_code, view_make(out->stdout.data, out->stdout.len),
                   view_make(out->stderr.data, out->stderr.len));
    } else if (result->status == RPC_DEADLINE_EXCEEDED) {
        exec_timed_out(t);
    } else {
        handler_set_result(t, KUBELET_PROBE_BROKEN, "rpc error: code = %s desc = %s",
                           rpc_status_name(result->status), result->text);
    }
    handler_finish(t);
}

/* The variables that a probe's command can refer to: the literal values of `env`. */
static struct kubelet_variables static_variables(const struct handler *t, struct arena *arena)
{
    struct kubelet_variables variables = kubelet_variables_make(arena);

    JSON_EACH(item, kube_json_get(pod_container(t->pod, t->container), "env")) {
        kubelet_variables_set(&variables, kube_json_get_str(item, "name"),
                              kube_json_get_str(item, "value"));
    }
    return variables;
}

/* The commands of hooks are not expanded. KVS_E_INVALID if a word contains a NUL; other errors as
 * kubelet_expand. */
static int
read_command(const struct handler *t, yyjson_mut_val *command, struct arena *arena, const char **to)
{
    struct kubelet_variables variables = static_variables(t, arena);

    JSON_EACH(word, command) {
        struct kvs_view text = kube_json_str(word);
        int err = t->is_hook ? 0 : kubelet_expand(arena, text, &variables, NULL, &text);

        if (err != 0) {
            return err;
        }
        *to = text.len > 0 ? arena_strndup(arena, text.data, text.len) : "";
        if (strlen(*to++) != text.len) {
            return KVS_E_INVALID;
        }
    }
    return 0;
}

static int try_exec(struct handler *t)
{
    yyjson_mut_val *command = kube_json_get(handler_action(t, "exec"), "command");
    Cri__ExecSyncRequest request = {.container_id = t->pod->worker->containers[t->container].run.id,
                                    .timeout = (t->timeout_ms + 999) / 1000};
    size_t n = yyjson_mut_arr_size(command);
    ARENA(arena);
    const char **words;
    int err;

    words = arena_calloc(&arena, n + 1, sizeof *words);
    err = read_command(t, command, &arena, words);
    if (err == 0) {
        request.cmd = words;
        request.n_cmd = n;
        runtime_call(t->pod->kubelet, CRI_EXEC_SYNC, &request, exec_done, t);
    }
    return err;
}

/* --- addresses -------------------------------------------------------------------------------- */

/* Resolves a port number or name; 0 if the container has no such port. */
static uint16_t port_of(const struct handler *t, yyjson_mut_val *port)
{
    yyjson_mut_val *ports = kube_json_get(pod_container(t->pod, t->container), "ports");

    if (!yyjson_mut_is_str(port)) {
        return (uint16_t)yyjson_mut_get_uint(port);
    }
    JSON_EACH(item, ports) {
        if (kube_json_is(item, "name", yyjson_mut_get_str(port))) {
            return (uint16_t)kube_json_get_int(item, "containerPort", 0);
        }
    }
    return 0;
}

/* Uses the pod's address unless the action names a host. False if the host or port is invalid; the
 * result has then been set. */
static bool find_address(struct handler *t, yyjson_mut_val *action)
{
    const struct kubelet_worker *w = t->pod->worker;
    struct kvs_view host = kube_json_get_str(action, "host");
    yyjson_mut_val *port = kube_json_get(action, "port");

    if (host.len == 0 && w->host_network) {
        host = view_str(t->pod->kubelet->node.machine.address);
    } else if (host.len == 0 && w->ip != NULL) {
        host = view_str(w->ip);
    }
    t->address.port = port_of(t, port);
    if (!kubelet_host_is_valid(host)) {
        handler_set_result(t, KUBELET_PROBE_BROKEN, "invalid host \"%.*s\"", PRINT_VIEW(host));
    } else if (t->address.port == 0) {
        handler_set_result(t, KUBELET_PROBE_BROKEN, "the container has no port \"%.*s\"",
                           PRINT_VIEW(kube_json_str(port)));
    } else {
        memcpy(t->address.host, host.data, host.len);
    }
    return !t->over;
}

/* --- TCP -------------------------------------------------------------------------------------- */

static void tcp_on_open(void *ctx)
{
    struct handler *t = ctx;

    handler_set_result(t, KUBELET_PROBE_OK, "%s", "");
    stream_close(t->stream);
}

static void tcp_on_data(void *ctx, struct kvs_view data)
{
    (void)ctx;
    (void)data;
}

static void tcp_on_close(void *ctx, int err, const char *text)
{
    struct handler *t = ctx;

    (void)err;
    t->stream = NULL;
    handler_set_result(t, KUBELET_PROBE_FAILED, "%s", text != NULL ? text : "");
    handler_finish(t);
}

static const struct stream_ops tcp_ops = {
    .on_open = tcp_on_open, .on_data = tcp_on_data, .on_close = tcp_on_close};

static int try_tcp(struct handler *t)
{
    return stream_connect(t->pod->kubelet->loop, &t->address, NULL, NULL, &tcp_ops, t, &t->stream);
}

/* --- connections for the parser's process ----------------------------------------------------- */

static void dial_on_open(void *ctx)
{
    struct handler *t = ctx;

    t->socket = stream_give_up(t->stream);
    if (t->socket < 0) {
        handler_set_result(t, KUBELET_PROBE_BROKEN, "%s", strerror(errno));
    }
}

static void dial_on_close(void *ctx, int err, const char *text)
{
    struct handler *t = ctx;

    (void)err;
    t->stream = NULL;
    loop_timer_stop(&t->dial);
    if (t->socket >= 0 && !t->over) {
        t->protocol->ask(t, t->socket);
        return;
    }
    if (t->socket >= 0) {
        (void)close(t->socket);
    }
    t->protocol->fail(t, text);
    handler_finish(t);
}

static void dial_time_out(struct loop_timer *timer)
{
    struct handler *t = container_of(timer, struct handler, dial);
    char address[NET_TEXT_MAX];
    char why[NET_TEXT_MAX + 32];

    (void)snprintf(why, sizeof why, "dial tcp %s: i/o timeout",
                   net_addr_text(&t->address, address));
    t->protocol->fail(t, why);
    stream_close(t->stream);
}

void handler_dial(struct handler *t)
{
    static const struct stream_ops ops = {
        .on_open = dial_on_open, .on_data = tcp_on_data, .on_close = dial_on_close};
    struct loop *loop = t->pod->kubelet->loop;

    t->socket = -1;
    if (stream_connect(loop, &t->address, NULL, NULL, &ops, t, &t->stream) != 0) {
        handler_set_result(t, KUBELET_PROBE_BROKEN, "the request could not be made");
        handler_finish(t);
        return;
    }
    loop_timer_init(loop, &t->dial, dial_time_out);
    loop_timer_start(&t->dial, DIAL_MS);
}

void handler_ask(struct handler *t, struct channel_message question, int socket)
{
    if (!parse_job_ask(t->pod->kubelet, &t->job, question, socket)) {
        handler_set_result(t, KUBELET_PROBE_BROKEN, PARSER_UNAVAILABLE);
        handler_finish(t);
    }
}

/* --- gRPC: grpc.health.v1.Health -------------------------------------------------------------- */

static void grpc_set_error(struct handler *t, enum rpc_status status, struct kvs_view text)
{
    handler_set_result(t, KUBELET_PROBE_FAILED,
                       "error: health rpc probe failed: rpc error: code = %s desc = %.*s",
                       rpc_status_name(status), PRINT_VIEW(text));
}

static void grpc_fail(struct handler *t, const char *why)
{
    grpc_set_error(t, why != NULL ? RPC_UNAVAILABLE : RPC_DEADLINE_EXCEEDED,
                   view_str(why != NULL ? why : "context deadline exceeded"));
}

static void grpc_on_answer(struct parse_job *job, const struct channel_message *m)
{
    static const char *const states[PARSED_GRPC_STATES] = {"UNKNOWN", "SERVING", "NOT_SERVING",
                                                           "SERVICE_UNKNOWN"};
    struct handler *t = container_of(job, struct handler, job);

    if (m->type == PARSED_STATUS) {
        handler_set_result(t, m->number == SERVING ? KUBELET_PROBE_OK : KUBELET_PROBE_FAILED,
                           "service unhealthy (responded with \"%s\")", states[m->number]);
    } else {
        grpc_set_error(t,
                       m->type == PARSED_RPC_ERROR ? (enum rpc_status)m->number : RPC_UNAVAILABLE,
                       m->bytes);
    }
    handler_finish(t);
}

static void grpc_ask(struct handler *t, int socket)
{
    buf_append(&t->request, &t->address, sizeof t->address);
    buf_append_view(&t->request, kube_json_get_str(handler_action(t, "grpc"), "service"));
    handler_ask(t, (struct channel_message){.type = PARSE_GRPC, .bytes = buf_view(&t->request)},
                socket);
}

static void try_grpc(struct handler *t)
{
    static const struct handler_protocol grpc = {grpc_ask, grpc_fail};

    t->protocol = &grpc;
    t->job.on_answer = grpc_on_answer;
    handler_dial(t);
}

/* --- starting --------------------------------------------------------------------------------- */

/* After an error, no operation is pending. */
static int handler_begin(struct handler *t)
{
    yyjson_mut_val *get = handler_action(t, "httpGet");
    yyjson_mut_val *socket = handler_action(t, "tcpSocket");
    yyjson_mut_val *grpc = handler_action(t, "grpc");
    yyjson_mut_val *sleep = handler_action(t, "sleep");

    if (handler_action(t, "exec") != NULL) {
        return try_exec(t);
    }
    if (sleep != NULL) {
        loop_timer_start(&t->timeout, saturate_ms(kube_json_get_int(sleep, "seconds", 0)) + 1);
        return 0;
    }
    if (get != NULL && find_address(t, get)) {
        loop_timer_start(&t->timeout, (uint64_t)t->timeout_ms);
        try_http(t);
        return 0;
    }
    if (socket != NULL && !t->is_hook && find_address(t, socket)) {
        loop_timer_start(&t->timeout, (uint64_t)t->timeout_ms);
        return try_tcp(t);
    }
    if (grpc != NULL && find_address(t, grpc)) {
        loop_timer_start(&t->timeout, (uint64_t)t->timeout_ms);
        try_grpc(t);
        return 0;
    }
    handler_set_result(t, KUBELET_PROBE_BROKEN, "Cannot run handler: invalid handler");
    return KVS_E_INVALID;
}

static void handler_start(const struct handler *wanted)
{
    struct handler *t = kvs_malloc(sizeof *t);
    int err;

    *t = *wanted;
    pod_hold(t->pod);
    list_push_back(&t->pod->kubelet->handlers, &t->node);
    loop_timer_init(t->pod->kubelet->loop, &t->timeout, handler_timeout);
    err = handler_begin(t);
    if (err != 0) {
        handler_set_result(t, KUBELET_PROBE_BROKEN, "%s", kvs_strerror(err));
        handler_finish(t);
    }
}

void handler_probe(struct pod *p,
                   int container,
                   const char *name,
                   int64_t timeout_ms,
                   handler_done_fn *done,
                   void *ctx)
{
    handler_start(&(struct handler){.pod = p,
                                    .container = container,
                                    .name = name,
                                    .timeout_ms = timeout_ms,
                                    .done = done,
                                    .ctx = ctx});
}

void handler_hook(struct pod *p,
                  int container,
                  const char *name,
                  int64_t timeout_ms,
                  handler_done_fn *done,
                  void *ctx)
{
    handler_start(&(struct handler){.pod = p,
                                    .container = container,
                                    .name = name,
                                    .is_hook = true,
                                    .timeout_ms = timeout_ms,
                                    .done = done,
                                    .ctx = ctx});
}

/* Commands end when the runtime's connection is closed. */
void handlers_close(struct kubelet *k)
{
    LIST_FOREACH_SAFE(it, after, &k->handlers)
    {
        struct handler *t = list_entry(it, struct handler, node);

        if (t->timeout.active) {
            loop_timer_stop(&t->timeout);
            handler_timeout(&t->timeout);
        }
    }
}
