#include "kube/node/proxy/driver/publisher.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/view.h"

enum { TIMEOUT_MS = 10000, PATH_BYTES = 300, WRITES_MAX = 6, PAUSE_MS = 30000 };

struct publisher_request {
    struct rpc_client_http http;
    struct proxy_publisher *publisher; /* NULL: nobody waits for the answer */
};

static void publisher_answered(struct rpc_client_call *call,
                               enum rpc_status status,
                               const char *text,
                               struct kvs_view response)
{
    struct publisher_request *r = container_of(call, struct publisher_request, http.call);
    struct proxy_publisher *p = r->publisher;
    bool has_failed = status != RPC_OK || r->http.code != 200;

    (void)response;
    if (p != NULL && has_failed && !p->has_warned) {
        log_warn(p->log, "failed to annotate this node for the pod network; retrying",
                 LOG_U64("code", r->http.code), LOG_STR("error", text != NULL ? text : ""));
    }
    if (p != NULL && !has_failed && ++p->n_written == WRITES_MAX) {
        log_warn(p->log, "another writer keeps undoing this node's annotations; backing off",
                 LOG_STR("node", p->node));
    }
    if (p != NULL) {
        p->has_warned = has_failed;
        p->request = NULL;
    }
    kvs_free(r);
}

void proxy_publisher_send(struct proxy_publisher *p,
                          const struct pod_published *published,
                          uint64_t now_ms)
{
    const struct rpc_metadata type = {"content-type", view_str("application/merge-patch+json")};
    struct rpc_http_question question = {.method = "PATCH",
                                         .fields = &type,
                                         .n_fields = 1,
                                         .timeout_ms = TIMEOUT_MS,
                                         .wait_for_ready = true};
    struct publisher_request *r;
    char path[PATH_BYTES];
    BUF(body);

    if (p->request != NULL && pod_published_equal(&p->sent, published)) {
        return;
    }
    if (now_ms - p->sent_ms >= PAUSE_MS || !pod_published_equal(&p->sent, published)) {
        p->n_written = 0;
    } else if (p->n_written >= WRITES_MAX) {
        return;
    }
    p->sent = *published;
    p->sent_ms = now_ms;
    proxy_publisher_fini(p);
    pod_published_patch(published, &body);
    (void)snprintf(path, sizeof path, "/api/v1/nodes/%s", p->node);
    question.path = view_str(path);
    question.body = buf_view(&body);
    r = kvs_calloc(1, sizeof *r);
    *r = (struct publisher_request){.http.call.on_done = publisher_answered, .publisher = p};
    p->request = r;
    if (kube_https_start(p->https, &r->http, &question) != 0) {
        p->request = NULL;
        kvs_free(r);
    }
}

void proxy_publisher_fini(struct proxy_publisher *p)
{
    if (p->request != NULL) {
        p->request->publisher = NULL;
        p->request = NULL;
    }
}
