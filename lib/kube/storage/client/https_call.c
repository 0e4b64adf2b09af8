#include "kube/storage/client/https_call.h"

#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/buf.h"
#include "base/view.h"
#include "kube/object/json/json.h"

enum { CALL_TIMEOUT_MS = 60 * 1000 }; /* as kube-apiserver's */

/* A call in progress. */
struct https_call {
    struct rpc_client_http http;
    const bool *closing;
    struct kube_call *call;
};

static int https_status(bool closing, enum rpc_status status)
{
    switch ((int)status) {
    case RPC_OK:
        return 0;
    case RPC_CANCELED:
        return KVS_E_CANCELED;
    case RPC_DEADLINE_EXCEEDED:
        return KVS_E_DEADLINE_EXCEEDED;
    case RPC_RESOURCE_EXHAUSTED:
        return KVS_E_TOO_LONG;
    default:
        return closing ? KVS_E_CANCELED : KVS_E_UNAVAILABLE;
    }
}

/* The revision of a write; 0 for a read. */
static uint64_t https_revision(const struct kube_call *call)
{
    yyjson_doc *doc;
    const char *text;
    uint64_t revision;

    if (!kube_call_is_ok(call) || strcmp(call->method, "GET") == 0) {
        return 0;
    }
    doc = yyjson_read_opts((char *)(uintptr_t)call->json.data, call->json.len, YYJSON_READ_NOFLAG,
                           kube_json_heap(), NULL);
    text = yyjson_get_str(yyjson_ptr_get(yyjson_doc_get_root(doc), "/metadata/resourceVersion"));
    revision = text != NULL ? strtoull(text, NULL, 10) : 0;
    yyjson_doc_free(doc);
    return revision;
}

static void https_answered(struct rpc_client_call *rpc,
                           enum rpc_status status,
                           const char *text,
                           struct kvs_view response)
{
    struct https_call *h = container_of(rpc, struct https_call, http.call);
    struct kube_call *call = h->call;

    (void)text;
    call->status = https_status(*h->closing, status);
    call->code = status == RPC_OK ? h->http.code : 0;
    call->json = response;
    call->revision = https_revision(call);
    call->inner = NULL;
    kvs_free(h);
    call->cb(call);
}

int kube_https_call(struct kube_https *https,
                    const bool *closing,
                    const char *token,
                    struct kube_call *call)
{
    struct rpc_metadata fields[2];
    struct rpc_http_question question = {.method = call->method,
                                         .path = call->path,
                                         .fields = fields,
                                         .body = call->body,
                                         .skips_backoff = call->is_last_chance,
                                         .timeout_ms = CALL_TIMEOUT_MS};
    struct https_call *h;
    BUF(bearer);
    int err;

    if (*closing) {
        return KVS_E_CLOSED;
    }
    if (call->body.len > 0) {
        fields[question.n_fields++] = (struct rpc_metadata){
            "content-type",
            view_str(call->content_type != NULL ? call->content_type : "application/json")};
    }
    if (token != NULL) {
        buf_printf(&bearer, "Bearer %s", token);
        fields[question.n_fields++] = (struct rpc_metadata){"authorization", buf_view(&bearer)};
    }
    h = bearer.failed ? NULL : kvs_calloc(1, sizeof *h);
    if (h == NULL) {
        return KVS_E_NOMEM;
    }
    h->http.call.on_done = https_answered;
    h->closing = closing;
    h->call = call;
    err = kube_https_start(https, &h->http, &question);
    if (err != 0) {
        kvs_free(h);
        return err;
    }
    call->inner = h;
    return 0;
}
