/* Calls to the container runtime: their timeouts, their failures, and which are pending. */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "kube/node/kubelet/driver/kubelet.h"

struct pending_call {
    struct list node; /* in k->runtime.calls */
    struct kubelet *kubelet;
    enum cri_method method;
    cri_done_fn *done;
    void *ctx;
    char id[];
};

/* These are the timeouts of Kubernetes' client. 0: none. */
static uint64_t timeout_ms(const struct kubelet *k, enum cri_method method, const void *request)
{
    uint64_t usual_ms = k->settings.runtime_request_ms;

    if (method == CRI_STOP) {
        return usual_ms + (uint64_t)((const Cri__StopContainerRequest *)request)->timeout * 1000;
    }
    if (method == CRI_EXEC_SYNC) {
        return usual_ms + (uint64_t)((const Cri__ExecSyncRequest *)request)->timeout * 1000;
    }
    return method == CRI_PULL ? 0 : method == CRI_RUN_SANDBOX ? 2 * usual_ms : usual_ms;
}

/* A request about one sandbox or container has its ID as the first field. */
static const char *id_of(enum cri_method method, const void *request)
{
    const ProtobufCMessageDescriptor *type = pbc_method_types(&cri_methods[method])->input;
    const char *id = NULL;

    if (request != NULL && type->n_fields > 0 && type->fields[0].type == PROTOBUF_C_TYPE_STRING) {
        memcpy(&id, (const char *)request + type->fields[0].offset, sizeof id);
    }
    return cri_text(id);
}

/* Probes and hooks report their own failures, and older runtimes lack RuntimeConfig. */
static bool is_notable(enum cri_method method, enum rpc_status status)
{
    return status != RPC_OK && method != CRI_EXEC_SYNC &&
           !(method == CRI_RUNTIME_CONFIG && status == RPC_UNIMPLEMENTED);
}

static void call_answered(void *ctx, const struct cri_result *result)
{
    struct pending_call *c = ctx;
    char subject[200];

    list_remove(&c->node);
    if (is_notable(c->method, result->status)) {
        (void)snprintf(subject, sizeof subject, "%s(%s)", cri_methods[c->method].name, c->id);
        failure_note(c->kubelet, "FailedRuntimeCall", subject, result->text);
    }
    if (c->done != NULL) {
        c->done(c->ctx, result);
    }
    kvs_free(c);
}

void runtime_call(
    struct kubelet *k, enum cri_method method, void *request, cri_done_fn *done, void *ctx)
{
    const char *id = id_of(method, request);
    uint64_t limit_ms = timeout_ms(k, method, request);
    struct pending_call *c = kvs_malloc(sizeof *c + strlen(id) + 1);

    *c = (struct pending_call){.kubelet = k, .method = method, .done = done, .ctx = ctx};
    memcpy(c->id, id, strlen(id) + 1);
    list_push_back(&k->runtime.calls, &c->node);
    cri_call(k->cri, method, request, limit_ms < UINT_MAX ? (unsigned)limit_ms : UINT_MAX,
             call_answered, c);
}

bool runtime_is_pending(const struct kubelet *k, enum cri_method method, const char *id)
{
    LIST_FOREACH(it, &k->runtime.calls)
    {
        const struct pending_call *c = list_entry(it, struct pending_call, node);

        if (c->method == method && strcmp(c->id, id) == 0) {
            return true;
        }
    }
    return false;
}
