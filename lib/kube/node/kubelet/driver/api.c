/* Requests to the API server. Each is allocated until its callback has returned. */
#include <stdio.h>

#include "base/alloc.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/kubelet.h"

struct request {
    struct kube_call call;
    struct kubelet *kubelet;
    char subject[400]; /* the method and the path */
    api_answer_fn *answer;
    void *ctx;
    struct loop_task failed; /* reports a request that could not be sent */
};

static void note_refusal(const struct request *r)
{
    yyjson_doc *status = yyjson_read(r->call.json.data, r->call.json.len, 0);
    const char *message = yyjson_get_str(yyjson_obj_get(yyjson_doc_get_root(status), "message"));
    char why[600];

    (void)snprintf(why, sizeof why, "%u %s", r->call.code, cri_text(message));
    failure_note(r->kubelet, "FailedAPIRequest", r->subject, why);
    yyjson_doc_free(status);
}

/* Callers expect a missing object and a conflict. */
static void request_end(struct request *r)
{
    if (r->call.status != 0) {
        failure_note(r->kubelet, "FailedAPIRequest", "the API server",
                     kvs_strerror(r->call.status));
    } else if (r->call.code >= 400 && r->call.code != 404 && r->call.code != 409) {
        note_refusal(r);
    }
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

    r->call = (struct kube_call){.cb = request_answered,
                                 .method = method,
                                 .content_type = type,
                                 .path = buf_view(path),
                                 .body = buf_view(body)};
    r->kubelet = k;
    (void)snprintf(r->subject, sizeof r->subject, "%s %.*s", method, PRINT_VIEW(buf_view(path)));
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
