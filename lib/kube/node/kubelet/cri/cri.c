/* Each call owns its request, so that it can be retried with the other API version. */
#include "kube/node/kubelet/cri/cri.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/buf.h"
#include "base/metrics_family.h"
#include "rpc/rpc_client.h"

enum { BACKOFF_MS = 100, BACKOFF_MAX_MS = 1000, PATH_MAX_BYTES = 96 };

static const char *const versions[] = {"runtime.v1", "runtime.v1alpha2"};

struct cri {
    struct loop *loop;
    struct rpc_client *client; /* NULL: closed */
    unsigned version;          /* index into versions: the last one that worked */
    struct metrics_family calls;
    struct metrics_family errors;
    struct metrics_family durations;
};

struct cri_call {
    struct rpc_client_call call;
    struct cri *cri;
    enum cri_method method;
    unsigned version;
    bool tried_both;
    unsigned timeout_ms;
    uint64_t begun_ns;
    struct buf request;
    cri_done_fn *done;
    void *ctx;
    struct loop_task failed; /* reports a failure to send */
};

/* --- metrics ---------------------------------------------------------------------------------- */

static const char *const operations[CRI_METHOD_COUNT] = {
    [CRI_VERSION] = "version",
    [CRI_STATUS] = "status",
    [CRI_RUN_SANDBOX] = "run_podsandbox",
    [CRI_STOP_SANDBOX] = "stop_podsandbox",
    [CRI_REMOVE_SANDBOX] = "remove_podsandbox",
    [CRI_SANDBOX_STATUS] = "podsandbox_status",
    [CRI_LIST_SANDBOXES] = "list_podsandbox",
    [CRI_CREATE] = "create_container",
    [CRI_START] = "start_container",
    [CRI_STOP] = "stop_container",
    [CRI_REMOVE] = "remove_container",
    [CRI_CONTAINER_STATUS] = "container_status",
    [CRI_LIST_CONTAINERS] = "list_containers",
    [CRI_LIST_STATS] = "list_container_stats",
    [CRI_UPDATE] = "update_container",
    [CRI_REOPEN_LOG] = "reopen_container_log",
    [CRI_EXEC_SYNC] = "exec_sync",
    [CRI_EXEC] = "exec",
    [CRI_ATTACH] = "attach",
    [CRI_PORT_FORWARD] = "port_forward",
    [CRI_IMAGE_STATUS] = "image_status",
    [CRI_LIST_IMAGES] = "list_images",
    [CRI_PULL] = "pull_image",
    [CRI_REMOVE_IMAGE] = "remove_image",
    [CRI_IMAGE_FS] = "image_fs_info",
    [CRI_RUNTIME_CONFIG] = "runtime_config",
};

/* 0.005 * 2.5^n, with the rounding that Kubernetes' labels have. */
static const double seconds[] = {0.005,
                                 0.0125,
                                 0.03125,
                                 0.078125,
                                 0.1953125,
                                 0.48828125,
                                 1.220703125,
                                 3.0517578125,
                                 7.62939453125,
                                 19.073486328125,
                                 47.6837158203125,
                                 119.20928955078125,
                                 298.0232238769531,
                                 745.0580596923828};

static const struct metrics_spec calls = {.name = "kubelet_runtime_operations_total",
                                          .help = "Calls to the container runtime."};
static const struct metrics_spec errors = {.name = "kubelet_runtime_operations_errors_total",
                                           .help = "Calls to the container runtime that failed."};
static const struct metrics_spec durations = {"kubelet_runtime_operations_duration_seconds",
                                              "Seconds that calls to the container runtime take.",
                                              seconds, ARRAY_LEN(seconds)};

static void call_count(const struct cri_call *c, bool failed)
{
    struct cri *cri = c->cri;
    char labels[64];

    (void)snprintf(labels, sizeof labels, "operation_type=\"%s\"", operations[c->method]);
    metrics_family_add(&cri->calls, &calls, labels, 1);
    metrics_family_add(&cri->errors, &errors, labels, failed ? 1 : 0);
    metrics_family_add(&cri->durations, &durations, labels,
                       (double)(clock_ns(loop_clock(cri->loop)) - c->begun_ns) / 1e9);
}

void cri_metrics(const struct cri *c, struct buf *to)
{
    metrics_family_write(&c->calls, &calls, to);
    metrics_family_write(&c->errors, &errors, to);
    metrics_family_write(&c->durations, &durations, to);
}

/* --- calls ------------------------------------------------------------------------------------ */

static void call_end(struct cri_call *c, const struct cri_result *result)
{
    call_count(c, result->status != RPC_OK);
    c->done(c->ctx, result);
    buf_fini(&c->request);
    kvs_free(c);
}

static void call_failed(struct loop_task *t)
{
    struct cri_call *c = container_of(t, struct cri_call, failed);

    call_end(c,
             c->cri->client == NULL
                 ? &(struct cri_result){.status = RPC_UNAVAILABLE, .text = "closed"}
                 : &(struct cri_result){.status = RPC_RESOURCE_EXHAUSTED, .text = "out of memory"});
}

static void call_answer(struct cri_call *c, struct kvs_view response)
{
    struct cri_result result = {.status = RPC_OK, .text = ""};
    ARENA(arena);

    result.answer = pbc_unpack(&arena, pbc_method_types(&cri_methods[c->method])->output, response);
    if (result.answer == NULL) {
        result.status = RPC_INTERNAL;
        result.text = "cannot decode the runtime's response";
    }
    call_end(c, &result);
}

static void call_send(struct cri_call *c);

static void call_done(struct rpc_client_call *call,
                      enum rpc_status status,
                      const char *text,
                      struct kvs_view response)
{
    struct cri_call *c = container_of(call, struct cri_call, call);

    if (status == RPC_UNIMPLEMENTED && !c->tried_both) {
        c->tried_both = true;
        c->version = 1 - c->version;
        call_send(c);
    } else if (status != RPC_OK) {
        call_end(c, &(struct cri_result){.status = status, .text = text});
    } else {
        c->cri->version = c->version;
        call_answer(c, response);
    }
}

static void call_send(struct cri_call *c)
{
    const struct pbc_method *method = &cri_methods[c->method];
    char path[PATH_MAX_BYTES];

    (void)snprintf(path, sizeof path, "/%s.%s/%s", versions[c->version],
                   method->service->short_name, method->name);
    c->call = (struct rpc_client_call){.on_done = call_done};
    if (c->cri->client == NULL || rpc_client_unary(c->cri->client, &c->call, path,
                                                   buf_view(&c->request), c->timeout_ms) != 0) {
        loop_task_init(&c->failed, call_failed);
        loop_task_post(c->cri->loop, &c->failed);
    }
}

void cri_call(struct cri *cri,
              enum cri_method method,
              void *request,
              unsigned timeout_ms,
              cri_done_fn *done,
              void *ctx)
{
    struct cri_call *c = kvs_calloc(1, sizeof *c);

    c->cri = cri;
    c->method = method;
    c->version = cri->version;
    c->timeout_ms = timeout_ms;
    c->begun_ns = clock_ns(loop_clock(cri->loop));
    c->done = done;
    c->ctx = ctx;
    pbc_pack(&c->request, pbc_method_types(&cri_methods[method])->input, request);
    call_send(c);
}

int cri_open(struct loop *l, const char *endpoint, struct cri **ret_cri)
{
    struct rpc_client_options options = {
        .authority = "localhost", .backoff_min_ms = BACKOFF_MS, .backoff_max_ms = BACKOFF_MAX_MS};
    int err = net_addr_unix(endpoint, &options.target);
    struct cri *c;

    if (err != 0) {
        return err;
    }
    c = kvs_calloc(1, sizeof *c);
    c->loop = l;
    err = rpc_client_new(l, &options, &c->client);
    if (err != 0) {
        kvs_free(c);
        return err;
    }
    *ret_cri = c;
    return 0;
}

void cri_close(struct cri *c)
{
    struct rpc_client *client = c != NULL ? c->client : NULL;

    if (client != NULL) {
        c->client = NULL;
        rpc_client_free(client);
    }
}

void cri_free(struct cri *c)
{
    if (c == NULL) {
        return;
    }
    cri_close(c);
    metrics_family_fini(&c->calls);
    metrics_family_fini(&c->errors);
    metrics_family_fini(&c->durations);
    kvs_free(c);
}
