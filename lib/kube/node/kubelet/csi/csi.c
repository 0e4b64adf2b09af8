#include "kube/node/kubelet/csi/csi.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/buf.h"
#include "base/list.h"
#include "rpc/rpc_client.h"

enum { BACKOFF_MS = 100, BACKOFF_MAX_MS = 1000, PATH_MAX_BYTES = 96 };

struct csi {
    struct loop *loop;
    struct rpc_client *client;
    struct list failed; /* struct csi_call: calls that could not be sent */
};

struct csi_call {
    struct rpc_client_call call;
    struct list node;
    struct pbc_method method;
    csi_message_fn *on_message;
    csi_done_fn *done;
    void *ctx;
    struct loop_task task;
};

static void call_end(struct csi_call *c, const struct csi_result *result)
{
    c->done(c->ctx, result);
    kvs_free(c);
}

static void call_failed(struct loop_task *t)
{
    struct csi_call *c = container_of(t, struct csi_call, task);

    list_remove(&c->node);
    call_end(c, &(struct csi_result){.status = RPC_RESOURCE_EXHAUSTED, .text = "out of memory"});
}

static void call_done(struct rpc_client_call *call,
                      enum rpc_status status,
                      const char *text,
                      struct kvs_view response)
{
    struct csi_call *c = container_of(call, struct csi_call, call);
    const ProtobufCMessageDescriptor *type = pbc_method_types(&c->method)->output;
    struct csi_result result = {.status = status, .text = text};
    ARENA(arena);

    result.answer = status == RPC_OK ? pbc_unpack(&arena, type, response) : NULL;
    if (status == RPC_OK && result.answer == NULL) {
        result = (struct csi_result){.status = RPC_INTERNAL,
                                     .text = "cannot decode the plugin's response"};
    }
    call_end(c, &result);
}

static void call_message(struct rpc_client_call *call, struct kvs_view bytes)
{
    struct csi_call *c = container_of(call, struct csi_call, call);
    const void *message;
    ARENA(arena);

    message = pbc_unpack(&arena, pbc_method_types(&c->method)->output, bytes);
    if (message != NULL) {
        c->on_message(c->ctx, message);
    } else {
        rpc_client_cancel(call);
    }
}

static struct csi_call *
call_new(struct pbc_method method, csi_done_fn *done, void *ctx, char ret_path[PATH_MAX_BYTES])
{
    struct csi_call *c = kvs_calloc(1, sizeof *c);

    c->method = method;
    c->done = done;
    c->ctx = ctx;
    c->call.on_done = call_done;
    (void)snprintf(ret_path, PATH_MAX_BYTES, "/%s/%s", method.service->name, method.name);
    return c;
}

static void call_fail_later(struct csi *csi, struct csi_call *c)
{
    list_push_back(&csi->failed, &c->node);
    loop_task_init(&c->task, call_failed);
    loop_task_post(csi->loop, &c->task);
}

void csi_call_method(struct csi *csi,
                     struct pbc_method method,
                     void *request,
                     unsigned timeout_ms,
                     csi_done_fn *done,
                     void *ctx)
{
    char path[PATH_MAX_BYTES];
    struct csi_call *c = call_new(method, done, ctx, path);
    BUF(bytes);

    pbc_pack(&bytes, pbc_method_types(&method)->input, request);
    if (rpc_client_unary(csi->client, &c->call, path, buf_view(&bytes), timeout_ms) != 0) {
        call_fail_later(csi, c);
    }
}

void csi_call(struct csi *csi,
              enum csi_method method,
              void *request,
              unsigned timeout_ms,
              csi_done_fn *done,
              void *ctx)
{
    csi_call_method(csi, csi_methods[method], request, timeout_ms, done, ctx);
}

void csi_watch(struct csi *csi,
               struct pbc_method method,
               csi_message_fn *on_message,
               csi_done_fn *done,
               void *ctx)
{
    char path[PATH_MAX_BYTES];
    struct csi_call *c = call_new(method, done, ctx, path);

    c->on_message = on_message;
    c->call.on_message = call_message;
    if (rpc_client_stream_start(csi->client, &c->call, path, NULL, 0, 0) != 0) {
        call_fail_later(csi, c);
    } else if (rpc_client_send(&c->call, (struct kvs_view){"", 0}) != 0) {
        rpc_client_cancel(&c->call);
    } else {
        rpc_client_half_close(&c->call);
    }
}

int csi_open(struct loop *l, const char *path, struct csi **ret_csi)
{
    struct rpc_client_options options = {.authority = "localhost",
                                         .backoff_min_ms = BACKOFF_MS,
                                         .backoff_max_ms = BACKOFF_MAX_MS,
                                         .lazy = true};
    int err = net_addr_unix(path, &options.target);
    struct csi *c;

    if (err != 0) {
        return err;
    }
    c = kvs_calloc(1, sizeof *c);
    c->loop = l;
    list_init(&c->failed);
    err = rpc_client_new(l, &options, &c->client);
    if (err != 0) {
        kvs_free(c);
        return err;
    }
    *ret_csi = c;
    return 0;
}

void csi_free(struct csi *c)
{
    struct list *it;

    if (c == NULL) {
        return;
    }
    while ((it = list_pop_front(&c->failed)) != NULL) {
        struct csi_call *call = list_entry(it, struct csi_call, node);

        loop_task_cancel(&call->task);
        call_end(call, &(struct csi_result){.status = RPC_UNAVAILABLE, .text = "closed"});
    }
    rpc_client_free(c->client);
    kvs_free(c);
}
