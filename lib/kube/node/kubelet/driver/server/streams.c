/* exec, attach and port-forward. The runtime returns a streaming URL, and the connection is relayed
 * to it. */
#include <stdio.h>
#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/api/relay/params.h"
#include "kube/api/relay/relay.h"
#include "kube/object/rest/query.h"
#include "kube/node/kubelet/driver/runtime/attachment.h"
#include "kube/node/kubelet/driver/runtime/pipes.h"
#include "kube/node/kubelet/driver/server/serve.h"

enum { PORTS_MAX = 128 }; /* each has two channels, and a channel's number is one byte */

struct forward {
    struct kubelet *kubelet;
    struct rpc_call *call;
    const char *url;       /* the streaming URL; in the call's arena */
    const char *container; /* if the session gets a guard; in the call's arena */
    const char *sandbox;   /* of a port-forward over SPDY, in the call's arena; else NULL */
    enum cri_method method;
    struct pipes *pipes;
    struct attachment *attachment;
};

static void forward_free(struct forward *p)
{
    pipes_release(p->pipes);
    attachment_release(p->attachment);
    kvs_free(p);
}

static const char *copy_text(struct rpc_call *call, const char *text)
{
    return arena_strndup(rpc_call_arena(call), text, strlen(text));
}

/* --- relaying --------------------------------------------------------------------------------- */

static void forward_refuse(void *ctx, unsigned code, struct kvs_view text)
{
    struct forward *p = ctx;

    serve_text(p->call, code == RELAY_DIAL || code == RELAY_GONE ? 500 : code, "%.*s",
               (int)text.len, text.len > 0 ? (const char *)text.data : "");
    forward_free(p);
}

static void forward_ended(void *ctx, unsigned code)
{
    (void)code;
    forward_free(ctx);
}

/* Splits "http://127.0.0.1:41231/exec/TOKEN" into address and path. cri-dockerd omits "http:". */
static int split_url(const char *url, struct net_addr *ret_addr, struct kvs_view *ret_path)
{
    const char *host = strstr(url, "//");
    const char *path = host != NULL ? strchr(host + 2, '/') : NULL;
    char front[NET_TEXT_MAX];

    if (path == NULL || snprintf(front, sizeof front, "%s%.*s", host == url ? "http:" : "",
                                 (int)(path - url), url) >= (int)sizeof front) {
        return KVS_E_ADDRESS;
    }
    *ret_path = view_str(path);
    return net_addr_parse(front, ret_addr);
}

static int pass_on(struct forward *p)
{
    const struct relay_owner owner = {.refuse = forward_refuse, .ended = forward_ended, .ctx = p};
    struct relay_options options = {.loop = p->kubelet->loop,
                                    .set = &p->kubelet->relays,
                                    .endless = true,
                                    .upgrade = rpc_http_may_upgrade(p->call)};
    struct net_addr target;
    struct kvs_view path;
    BUF(request);
    int err = split_url(p->url, &target, &path);

    if (err != 0) {
        return err;
    }
    if (http_request_begin(&request, rpc_http_method(p->call), path, &target)) {
        relay_request_fields(&request, p->call, options.upgrade);
        relay_request_end(&request, p->call);
        options.target = &target;
        options.request = buf_view(&request);
        options.pings = p->method != CRI_PORT_FORWARD
                            ? relay_pings_new(rpc_http_wants_websocket(p->call))
                            : NULL;
        options.resets = p->sandbox != NULL ? relay_resets_new(p->sandbox) : NULL;
        err = relay_start(p->call, &options, &owner);
        if (err != 0) {
            relay_pings_free(options.pings);
            relay_resets_free(options.resets);
        }
    } else {
        err = KVS_E_ADDRESS;
    }
    return err;
}

static void forward_begin(struct forward *p)
{
    int err = pass_on(p);

    if (err != 0) {
        serve_text(p->call, 500, "cannot use the runtime's streaming URL \"%s\": %s", p->url,
                   kvs_strerror(err));
        forward_free(p);
    }
}

static void forward_configured(void *ctx, const struct cri_result *result)
{
    struct forward *p = ctx;
    struct state_files files;

    if (p->kubelet->stopping) {
        forward_free(p); /* closing the server has ended the call */
        return;
    }
    if (result->answer != NULL && state_files_find(result->answer, p->container, &files)) {
        if (p->method == CRI_ATTACH) {
            p->attachment = attachment_guard(p->kubelet, p->call, &files);
        } else {
            p->pipes = pipes_guard(p->kubelet, p->call, &files);
        }
    }
    forward_begin(p);
}

static void forward_answered(void *ctx, const struct cri_result *result)
{
    struct forward *p = ctx;
    const Cri__StreamResponse *url = result->answer;

    if (p->kubelet->stopping) {
        forward_free(p); /* likewise */
        return;
    }
    if (url == NULL) {
        serve_text(p->call, 500, "%s", result->text);
        forward_free(p);
        return;
    }
    p->url = copy_text(p->call, url->url);
    if (p->url == NULL) {
        rpc_fail(p->call, RPC_RESOURCE_EXHAUSTED, "out of memory");
        forward_free(p);
    } else if (p->container != NULL && strcmp(p->kubelet->node.runtime_name, "containerd") == 0) {
        runtime_call(p->kubelet, CRI_STATUS, &(Cri__StatusRequest){.verbose = true},
                     forward_configured, p);
    } else {
        forward_begin(p);
    }
}

/* `container` and `sandbox`: as in struct forward. */
static void pass(const struct serve_request *r,
                 enum cri_method method,
                 void *request,
                 const char *container,
                 const char *sandbox)
{
    struct forward *p = kvs_calloc(1, sizeof *p);

    p->kubelet = r->kubelet;
    p->call = r->call;
    p->container = container != NULL ? copy_text(r->call, container) : NULL;
    p->sandbox = sandbox != NULL ? copy_text(r->call, sandbox) : NULL;
    p->method = method;
    runtime_call(r->kubelet, method, request, forward_answered, p);
}

/* --- requests --------------------------------------------------------------------------------- */

/* The pod of /exec/NAMESPACE/POD[/UID]/... If there is none, responds with 404 and returns NULL. */
static struct pod *asked_pod(const struct serve_request *r, bool has_uid)
{
    struct pod *p = pods_find(r->kubelet, r->parts[1], r->parts[2], has_uid ? r->parts[3] : NULL);

    if (p == NULL) {
        serve_text(r->call, 404, "pod does not exist");
    }
    return p;
}

/* The id of the running container. If there is none, responds with 404 and returns NULL. */
static const char *asked_container(const struct serve_request *r)
{
    const char *name = r->parts[r->n_parts - 1];
    const struct pod *p = asked_pod(r, r->n_parts == 5);

    if (p == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < p->worker->n_containers; i++) {
        const struct kubelet_container *c = &p->worker->containers[i];

        if (strcmp(c->name, name) == 0 && c->state == KUBELET_RUNNING && c->run.id != NULL) {
            return c->run.id;
        }
    }
    serve_text(r->call, 404, "container not found (\"%s\")", name);
    return NULL;
}

static bool is_on(const struct serve_request *r, const char *name)
{
    return relay_params_bool(r->query, name);
}

/* A terminal has only one output. Clients ask for both all the same, which runtimes refuse. */
static bool wants_stderr(const struct serve_request *r)
{
    return is_on(r, "error") && !is_on(r, "tty");
}

/* If the request names no stream, responds with 400 and returns false. */
static bool asked_streams(const struct serve_request *r)
{
    if (is_on(r, "input") || is_on(r, "output") || wants_stderr(r)) {
        return true;
    }
    serve_text(r->call, 400, "you must specify at least 1 of stdin, stdout, stderr");
    return false;
}

/* All values of a query parameter, in order. False if out of memory, or for an invalid escape or a
 * NUL. */
static bool
all_options(const struct serve_request *r, const char *name, const char ***ret_items, size_t *ret_n)
{
    struct arena *arena = rpc_call_arena(r->call);
    struct kvs_view query = r->query;
    struct kvs_view found;
    struct kvs_view raw;
    const char **items;
    size_t n = 1;

    for (size_t i = 0; i < query.len; i++) {
        n += ((const char *)query.data)[i] == '&';
    }
    items = arena_calloc(arena, n, sizeof *items);
    *ret_items = items;
    *ret_n = 0;
    while (items != NULL && relay_params_next(&query, &found, &raw)) {
        struct kvs_view text;

        if (!view_equal_str(found, name)) {
            continue;
        }
        if (kube_percent_decode(arena, raw, true, &text) != 0 ||
            (text.len > 0 && memchr(text.data, 0, text.len) != NULL)) {
            return false;
        }
        items[*ret_n] = arena_strndup(arena, text.len > 0 ? text.data : "", text.len);
        if (items[(*ret_n)++] == NULL) {
            return false;
        }
    }
    return items != NULL;
}

void serve_exec(const struct serve_request *r)
{
    Cri__ExecRequest request = {.container_id = asked_container(r),
                                .tty = is_on(r, "tty"),
                                .stdin = is_on(r, "input"),
                                .stdout = is_on(r, "output"),
                                .stderr = wants_stderr(r)};

    if (request.container_id == NULL || !asked_streams(r)) {
        return;
    }
    if (!all_options(r, "command", &request.cmd, &request.n_cmd)) {
        serve_text(r->call, 400, "invalid command");
        return;
    }
    pass(r, CRI_EXEC, &request, request.stdin && !request.tty ? request.container_id : NULL, NULL);
}

void serve_attach(const struct serve_request *r)
{
    Cri__AttachRequest request = {.container_id = asked_container(r),
                                  .tty = is_on(r, "tty"),
                                  .stdin = is_on(r, "input"),
                                  .stdout = is_on(r, "output"),
                                  .stderr = wants_stderr(r)};

    if (request.container_id != NULL && asked_streams(r)) {
        pass(r, CRI_ATTACH, &request, request.container_id, NULL);
    }
}

/* A WebSocket client names its ports in the query, with commas or one by one. If they are not
 * valid, responds with 400 and returns false. */
static bool asked_ports(const struct serve_request *r, int32_t ports[PORTS_MAX], size_t *ret_n)
{
    const char **lists;
    size_t n_lists;
    size_t n = 0;
    bool ok = all_options(r, "port", &lists, &n_lists);

    for (size_t i = 0; ok && i < n_lists; i++) {
        struct kvs_view item;
        int64_t port;

        while (ok && view_next_item(&lists[i], &item)) {
            ok =
                n < PORTS_MAX && relay_params_number(item, &port) && port > 0 && port <= UINT16_MAX;
            if (ok) {
                ports[n++] = (int32_t)port;
            }
        }
    }
    if (!ok || n == 0) {
        serve_text(r->call, 400, "query parameter \"port\" needs 1 to %d numbers from 1 to 65535",
                   PORTS_MAX);
        return false;
    }
    *ret_n = n;
    return true;
}

void serve_port_forward(const struct serve_request *r)
{
    const struct pod *p = asked_pod(r, r->n_parts == 4);
    int32_t ports[PORTS_MAX];
    Cri__PortForwardRequest request = {.port = ports};

    if (p == NULL ||
        (rpc_http_wants_websocket(r->call) && !asked_ports(r, ports, &request.n_port))) {
        return;
    }
    if (p->worker->sandbox != KUBELET_SANDBOX_READY) {
        serve_text(r->call, 404, "not able to find pod sandbox for \"%s\"", p->worker->name);
        return;
    }
    request.pod_sandbox_id = p->worker->sandbox_id;
    pass(r, CRI_PORT_FORWARD, &request, NULL,
         rpc_http_wants_websocket(r->call) ? NULL : request.pod_sandbox_id);
}
