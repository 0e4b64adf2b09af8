/* Requests to the API server. Each is allocated until its callback has returned. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "kube/node/kubelet/driver/kubelet.h"

struct request {
    struct kube_call call;
    api_answer_fn *answer;
    void *ctx;
    struct loop_task failed; /* reports a request that could not be sent */
};

static void request_end(struct request *r)
{
    r->answer(r->ctx, &r->call);
    kvs_free(r);
}

static void request_answered(struct kube_call *call)
{
    request_end(container_of(call, struct request, call));
}

static void request_failed(struct loop_task *t)
{
    request_end(container_of(t, struct request, failed));
}

void api_send(struct kubelet *k,
              const char *method,
              const char *type,
              struct buf *path,
              struct buf *body,
              api_answer_fn *answer,
              void *ctx)
{
    struct request *r = kvs_calloc(1, sizeof *r);

    kvs_assert(r != NULL); /* the caller would wait forever */
    r->call = (struct kube_call){.cb = request_answered,
                                 .method = method,
                                 .content_type = type,
                                 .path = buf_view(path),
                                 .body = buf_view(body)};
    r->answer = answer;
    r->ctx = ctx;
    if (k->client == NULL) {
        r->call.status = KVS_E_CANCELED;
    } else {
        r->call.status =
            path->failed || body->failed ? KVS_E_NOMEM : kube_client_call(k->client, &r->call);
    }
    if (r->call.status != 0) {
        loop_task_init(&r->failed, request_failed);
        loop_task_post(k->loop, &r->failed);
    }
    buf_fini(path);
    buf_fini(body);
}
