/* The HTTP servers. 127.0.0.1:10248 serves /healthz without authentication. Port 10250 serves logs,
 * streams, metrics and pods over TLS, to clients that access.c allows. A child process has both
 * ports (rpc/front.h). */
#include "kube/api/pages/pages.h"
#include "kube/node/kubelet/driver/server/serve.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "kube/node/kubelet/driver/server/access.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/node/kubelet/driver/volumes/directories.h"
#include "kube/object/json/edit.h"
#include "kube/api/relay/params.h"
#include "kube/node/kubelet/driver/server/credentials.h"
#include "rpc/front.h"

enum { TAG_HEALTHZ = 1 };

/* --- responses -------------------------------------------------------------------------------- */

void serve_body(struct rpc_call *call, unsigned code, const char *type, struct buf *body)
{
    kube_page_reply(call, KUBE_PAGE_BARE, code, type, body);
}

void serve_text(struct rpc_call *call, unsigned code, const char *format, ...)
{
    char text[1024];
    struct buf body;
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    buf_init(&body);
    buf_append_str(&body, text);
    serve_body(call, code, "text/plain; charset=utf-8", &body);
}

/* --- requests --------------------------------------------------------------------------------- */

const char *serve_option(const struct serve_request *r, const char *name)
{
    struct arena *arena = rpc_call_arena(r->call);
    struct kvs_view text;

    if (relay_params_text(r->query, name, arena, &text) != 0 || text.len == 0) {
        return NULL;
    }
    return arena_strndup(arena, text.data, text.len);
}

/* False if out of memory, or if the path has more parts than any route. */
static bool request_split(struct serve_request *r, struct kvs_view path)
{
    char *at = arena_strndup(rpc_call_arena(r->call), path.data, path.len);

    while (at != NULL && *at == '/') {
        if (r->n_parts == ARRAY_LEN(r->parts)) {
            return false;
        }
        *at++ = '\0';
        r->parts[r->n_parts++] = at;
        at += strcspn(at, "/");
    }
    return at != NULL;
}

static void serve_configz(const struct serve_request *r)
{
    struct buf body;

    buf_init(&body);
    if (r->kubelet->options.write_settings(&r->kubelet->settings, &body) != 0) {
        body.failed = true;
    }
    serve_body(r->call, 200, "application/json", &body);
}

static void serve_healthz(const struct serve_request *r)
{
    serve_text(r->call, 200, "ok");
}

/* The latest objects of all pods. */
static void serve_pods(const struct serve_request *r)
{
    const char *gap = "";
    struct buf body;

    buf_init(&body);
    buf_append_str(&body,
                   "{\"kind\":\"PodList\",\"apiVersion\":\"v1\",\"metadata\":{},\"items\":[");
    LIST_FOREACH(it, &r->kubelet->pods)
    {
        buf_append_str(&body, gap);
        if (kube_json_write(&body, pod_object(list_entry(it, struct pod, node))) != 0) {
            body.failed = true;
        }
        gap = ",";
    }
    buf_append_str(&body, "]}");
    serve_body(r->call, 200, "application/json", &body);
}

static yyjson_mut_val *running_pod(struct kube_edit *e, const struct kubelet_worker *w)
{
    yyjson_mut_val *pod = edit_new(e);
    yyjson_mut_val *metadata = edit_object(e, pod, "metadata");
    yyjson_mut_val *spec = edit_object(e, pod, "spec");

    edit_text(e, metadata, "name", view_str(w->name));
    edit_text(e, metadata, "namespace", view_str(w->namespace));
    edit_text(e, metadata, "uid", view_str(w->uid));
    (void)edit_list(e, spec, "containers");
    for (size_t i = 0; i < w->n_containers; i++) {
        if (w->containers[i].state == KUBELET_RUNNING) {
            yyjson_mut_val *container = edit_new(e);

            edit_text(e, container, "name", view_str(w->containers[i].name));
            edit_text(e, container, "image", view_str(w->containers[i].image));
            edit_append(e, spec, "containers", container);
        }
    }
    (void)edit_object(e, pod, "status");
    return pod;
}

/* Pods with a ready sandbox, and their running containers. */
static void serve_running(const struct serve_request *r)
{
    struct kube_edit e = {.doc = kube_json_new(kube_json_heap())};
    yyjson_mut_val *list = e.doc != NULL ? edit_new(&e) : NULL;
    struct buf body;

    buf_init(&body);
    edit_text(&e, list, "kind", view_str("PodList"));
    edit_text(&e, list, "apiVersion", view_str("v1"));
    (void)edit_object(&e, list, "metadata");
    (void)edit_list(&e, list, "items");
    LIST_FOREACH(it, &r->kubelet->pods)
    {
        const struct kubelet_worker *w = list_entry(it, struct pod, node)->worker;

        if (w->sandbox == KUBELET_SANDBOX_READY) {
            edit_append(&e, list, "items", running_pod(&e, w));
        }
    }
    if (e.failed || kube_json_write(&body, list) != 0) {
        body.failed = true;
    }
    yyjson_mut_doc_free(e.doc);
    serve_body(r->call, 200, "application/json", &body);
}

static const struct {
    const char *name;
    size_t n_least;
    size_t n_most;
    void (*serve)(const struct serve_request *r);
    bool needs_get; /* from 1.37 */
} places[] = {
    {"configz", 1, 1, serve_configz, false},
    {"healthz", 1, 1, serve_healthz, false},
    {"pods", 1, 1, serve_pods, true},
    {"runningpods", 1, 2, serve_running, true},
    {"stats", 2, 2, serve_stats, true},
    {"metrics", 1, 2, serve_metrics, false},
    {"containerLogs", 4, 4, serve_logs, true},
    {"exec", 4, 5, serve_exec, false},
    {"volumes", 2, 2, serve_volumes, false},
    {"attach", 4, 5, serve_attach, false},
    {"portForward", 3, 4, serve_port_forward, false},
};

static bool serve_zpage(const struct kubelet *k, struct rpc_call *call)
{
    const struct kube_zpages z = {"kubelet", &k->settings.gates, k->settings.process.listed,
                                  "/configz,/flagz,/healthz,/metrics,/pods,/stats"};

    return kube_page_reply_z(call, KUBE_PAGE_BARE, &z);
}

static void serve_allowed(struct kubelet *k, struct rpc_call *call)
{
    struct serve_request r = {.kubelet = k, .call = call, .query = rpc_http_query(call)};
    bool is_split = request_split(&r, rpc_call_path(call));
    bool may_read =
        view_equal_str(rpc_http_method(call), "GET") || kube_gates_minor(&k->settings.gates) < 37;

    if (r.n_parts > 0 && strcmp(r.parts[0], "logs") == 0) {
        serve_node_logs(&r);
        return;
    }
    if (serve_zpage(k, call)) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(places) && is_split; i++) {
        if (r.n_parts >= places[i].n_least && r.n_parts <= places[i].n_most &&
            strcmp(r.parts[0], places[i].name) == 0) {
            if (places[i].needs_get && !may_read) {
                serve_text(call, 405, "405: Method Not Allowed");
            } else {
                places[i].serve(&r);
            }
            return;
        }
    }
    serve_text(call, 404, "404 page not found\n");
}

static void serve_handle(void *ctx, struct rpc_call *call)
{
    if (rpc_call_listener_tag(call) != TAG_HEALTHZ) {
        access_check(ctx, call, serve_allowed);
    } else if (view_equal_str(rpc_call_path(call), "/healthz")) {
        serve_text(call, 200, "ok");
    } else {
        serve_text(call, 404, "404 page not found\n");
    }
}

/* --- open and close --------------------------------------------------------------------------- */

static int serve_listen(
    struct kubelet *k, const char *host, unsigned port, unsigned tag, struct kvs_error *error)
{
    struct net_addr addr = {.port = (uint16_t)port, .tls = tag != TAG_HEALTHZ};

    (void)snprintf(addr.host, sizeof addr.host, "%s", host);
    return rpc_front_listen(k->front, &addr, tag, serve_handle, k, error);
}

static void serve_on_lost(void *ctx, const char *why)
{
    kubelet_lose_child(ctx, "serves the ports", why);
}

static void serve_no_relays(struct relay_set *set)
{
    (void)set; /* nobody waits for them to end */
}

int serve_open(struct kubelet *k, struct kvs_error *error)
{
    const struct kubelet_settings *s = &k->settings;
    int err = 0;

    relay_set_init(&k->relays, serve_no_relays);
    k->front = rpc_front_open(k->loop, k->options.ports_socket, serve_on_lost, k);
    if (s->healthz_port != 0) {
        err = serve_listen(k, s->healthz_address, s->healthz_port, TAG_HEALTHZ, error);
    }
    if (err == 0) {
        err = serve_credentials_open(k, error);
    }
    return err != 0 ? err : serve_listen(k, s->address, s->port, 0, error);
}

void serve_close(struct kubelet *k)
{
    relay_set_stop(&k->relays);
    serve_credentials_close(k);
    rpc_front_close(k->front);
    k->front = NULL;
}
