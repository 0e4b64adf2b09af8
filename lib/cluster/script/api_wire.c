#include "cluster/script/api_wire.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/file.h"
#include "base/must.h"

#include "kube/object/schema/version.h"
#include "kube/storage/client/https.h"

enum { TIMEOUT_MS = 15000 };

struct api {
    struct loop *loop;
    struct kube_https *https;
    unsigned timeout_ms;
    int text_fd; /* of api_open_text; 0: none */
};

struct exchange {
    struct rpc_client_http http;
    struct api_response response;
    bool is_done;
};

struct api *api_open(const char *kubeconfig, const char *server)
{
    struct kvs_error error = {KVS_E_NOMEM, "out of memory"};
    struct api *api = kvs_calloc(1, sizeof *api);

    if (api == NULL || loop_new(&api->loop) != 0 ||
        kube_https_open_at(api->loop, NULL, kubeconfig, server, "keelson/" KUBE_VERSION,
                           &api->https, &error) != 0) {
        (void)fail("%s", error.msg);
        api_close(api);
        return NULL;
    }
    api->timeout_ms = TIMEOUT_MS;
    return api;
}

struct api *api_open_text(const char *kubeconfig)
{
    int fd = memfd_create("kubeconfig", MFD_CLOEXEC);
    bool ok = (fd >= 0 && file_write_all(fd, view_str(kubeconfig)) == 0) ||
              fail("cannot create a kubeconfig in memory: %s", strerror(errno));
    struct api *api = ok ? api_open(textf("/proc/self/fd/%d", fd), NULL) : NULL;

    if (api != NULL) {
        api->text_fd = fd;
    } else if (fd >= 0) {
        (void)close(fd);
    }
    return api;
}

void api_close(struct api *api)
{
    if (api == NULL) {
        return;
    }
    kube_https_close(api->https);
    if (api->loop != NULL) {
        loop_free(api->loop);
    }
    if (api->text_fd > 0) {
        (void)close(api->text_fd);
    }
    kvs_free(api);
}

void api_set_timeout(struct api *api, unsigned timeout_ms)
{
    api->timeout_ms = timeout_ms;
}

unsigned api_timeout(const struct api *api)
{
    return api->timeout_ms;
}

static int64_t clock_ahead_s(const struct rpc_client_http *http)
{
    struct kvs_view date;

    return rpc_client_http_field(http, "date", &date) ? text_date_ahead_s(text_of(date)) : 0;
}

static void api_on_done(struct rpc_client_call *call,
                        enum rpc_status status,
                        const char *text,
                        struct kvs_view body)
{
    struct exchange *x = container_of(call, struct exchange, http.call);
    struct api_response *r = &x->response;

    x->is_done = true;
    if (status != RPC_OK) {
        r->message = textf("%s", text == NULL ? "no response" : text);
        return;
    }
    r->code = x->http.code;
    r->ok = r->code >= 200 && r->code < 300;
    r->body = json_parse(body);
    r->message = "";
    r->ahead_s = clock_ahead_s(&x->http);
    if (!r->ok) {
        r->message = r->body != NULL ? json_str(r->body, "message")
                                     : textf("status %u: %s", r->code, text_of(body));
    }
}

struct api_response api_exchange(struct api *api,
                                 const char *method,
                                 const char *path,
                                 const char *content_type,
                                 const char *body)
{
    const struct rpc_metadata type = {
        "content-type", view_str(content_type == NULL ? "application/json" : content_type)};
    const struct rpc_http_question question = {.method = method,
                                               .path = view_str(path),
                                               .fields = &type,
                                               .n_fields = body == NULL ? 0 : 1,
                                               .body = view_str(body == NULL ? "" : body),
                                               .timeout_ms = api->timeout_ms};
    struct exchange x = {.http.call.on_done = api_on_done};
    int err;

    /* The loop has not run since the last request: its clock is old, and the connection may be
     * closed. */
    (void)loop_turn(api->loop, false);
    err = kube_https_start(api->https, &x.http, &question);
    if (err != 0) {
        return (struct api_response){.message = kvs_strerror(err)};
    }
    while (!x.is_done) {
        (void)loop_turn(api->loop, true);
    }
    return x.response;
}

/* Returns the connection if it has opened one. */
static struct kube_https *
api_start_get(const struct api *api, const struct api_request *request, struct exchange *x)
{
    const struct rpc_http_question question = {
        .method = "GET", .path = view_str(request->path), .timeout_ms = api->timeout_ms};
    struct kvs_error error = {KVS_E_INVALID, "no credentials"};
    struct kube_https *own = NULL;
    bool ok = request->server == NULL
                  ? api->https != NULL
                  : kube_https_open_at(api->loop, NULL, request->kubeconfig, request->server,
                                       "keelson/" KUBE_VERSION, &own, &error) == 0;

    x->http.call.on_done = api_on_done;
    if (!ok || kube_https_start(own != NULL ? own : api->https, &x->http, &question) != 0) {
        x->response.message = ok ? "out of memory" : textf("%s", error.msg);
        x->is_done = true;
    }
    return own;
}

void api_get_all(struct api *api, struct api_request *requests, size_t n, unsigned timeout_ms)
{
    struct api common = api != NULL ? *api : (struct api){0};
    struct {
        struct kube_https *https;
        struct exchange exchange;
    } *calls = scratch_alloc(n * sizeof *calls);

    if (api == NULL) {
        must(loop_new(&common.loop));
    }
    common.timeout_ms = timeout_ms;
    (void)loop_turn(common.loop, false); /* as in api_exchange */
    for (size_t i = 0; i < n; i++) {
        if (requests[i].path != NULL) {
            calls[i].https = api_start_get(&common, &requests[i], &calls[i].exchange);
        }
    }
    for (size_t i = 0; i < n; i++) {
        while (requests[i].path != NULL && !calls[i].exchange.is_done) {
            (void)loop_turn(common.loop, true);
        }
        requests[i].response = calls[i].exchange.response;
        kube_https_close(calls[i].https);
    }
    if (api == NULL) {
        loop_free(common.loop);
    }
}
