#include "kube/storage/client/direct_call.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "kube/object/custom/lifetime.h"
#include "kube/object/kinds/convert.h"
#include "kube/storage/registry/direct.h"

struct direct_call {
    struct kube_direct_calls *all;
    struct kube_call *call;
    struct arena arena;
    struct kube_route route;
    struct kube_query query;
    struct kube_request request;
    struct kube_store_list servers;
    struct loop_task task; /* reports an answer that needed no registry */
};

static void call_free(struct direct_call *dc)
{
    kube_request_fini(&dc->request);
    kube_resource_release(dc->route.resource);
    arena_fini(&dc->arena);
    kvs_free(dc);
}

static void call_end(struct direct_call *dc)
{
    struct kube_direct_calls *all = dc->all;
    struct kube_call *c = dc->call;
    BUF(refusal);

    c->code = dc->request.code;
    c->json = buf_view(&dc->request.json);
    if (dc->request.status.code != 0) {
        c->code = dc->request.status.code;
        kube_status_write(&dc->request.status, &refusal);
        c->json = buf_view(&refusal);
    }
    c->revision = dc->request.write.done ? dc->request.write.revision : 0;
    if (all->server != NULL && dc->request.route != NULL) {
        all->server->answered(all->server, &dc->request);
    }
    c->cb(c);
    call_free(dc);
    kvs_assert(all->n > 0);
    if (--all->n == 0 && all->idle != NULL) {
        all->idle(all);
    }
}

static void call_done(struct kube_request *q)
{
    call_end(container_of(q, struct direct_call, request));
}

static void call_ended_early(struct loop_task *t)
{
    call_end(container_of(t, struct direct_call, task));
}

static int call_end_later(struct direct_call *dc)
{
    loop_task_init(&dc->task, call_ended_early);
    loop_task_post(kube_registry_loop(dc->all->registry), &dc->task);
    return 0;
}

static void call_has_servers(struct kube_store_list *servers)
{
    struct direct_call *dc = container_of(servers, struct direct_call, servers);
    struct kube_registry *registry = dc->all->registry;
    struct kube_status *status = &dc->request.status;
    int err = servers->status;

    if (err == 0 && kube_direct_allows(registry, servers, dc->route.resource, status)) {
        err = kube_registry_submit(registry, &dc->request);
        if (err == 0) {
            return;
        }
    }
    if (err != 0) {
        kube_status_store(status, err);
    }
    call_end(dc);
}

/* Read for each write: a server may have been restarted with other settings a moment ago. */
static int call_list_servers(struct direct_call *dc)
{
    struct kube_registry *registry = dc->all->registry;
    BUF(prefix);

    buf_printf(&prefix, "%s" KUBE_SERVERS_PREFIX, kube_registry_prefix(registry));
    dc->servers.cb = call_has_servers;
    return prefix.failed
               ? KVS_E_NOMEM
               : kube_store_list(kube_registry_store(registry), buf_view(&prefix), &dc->servers);
}

static enum kube_media call_media(const struct kube_call *c)
{
    if (c->body.len == 0) {
        return KUBE_MEDIA_NONE;
    }
    return c->content_type == NULL ? KUBE_MEDIA_JSON : kube_media_parse(view_str(c->content_type));
}

/* The path and query of the call, as views of the arena's copy. */
static int call_route(struct direct_call *dc, const struct kube_call *c)
{
    struct kvs_view path;
    struct kvs_view query = {NULL, 0};
    const char *mark;
    int err = arena_copy(&dc->arena, c->path, &path);

    if (err != 0) {
        return err;
    }
    mark = memchr(path.data, '?', path.len);
    if (mark != NULL) {
        size_t at = (size_t)(mark - (const char *)path.data);

        query = view_make(mark + 1, path.len - at - 1);
        path.len = at;
    }
    return kube_route_parse(&dc->arena, kube_registry_catalog(dc->all->registry),
                            view_str(c->method), path, query, &dc->route, &dc->query,
                            &dc->request.status);
}

/* Requests for single objects; the caches stand in for lists and watches. */
static bool call_is_possible(const struct kube_route *route)
{
    return route->resource->storage != NULL && route->sub != KUBE_SUB_PROXY &&
           route->action != KUBE_ACTION_LIST && route->action != KUBE_ACTION_WATCH;
}

static int call_submit(struct direct_call *dc, const struct kube_call *c)
{
    struct kube_request *q = &dc->request;
    struct kube_direct_server *server = dc->all->server;
    int err = call_route(dc, c);

    (void)kube_resource_hold(dc->route.resource);
    if (err == KVS_E_INVALID) {
        return call_end_later(dc);
    }
    if (err != 0) {
        return err;
    }
    if (dc->route.kind != KUBE_ROUTE_RESOURCE) {
        return KVS_E_INVALID;
    }
    if (dc->route.action == KUBE_ACTION_DELETE && kube_convert_by_webhook(dc->route.resource)) {
        /* Any version can be deleted, and only an API server calls conversion webhooks. */
        dc->route.resource = kube_resource_storage(dc->route.resource);
    }
    q->cb = call_done;
    q->arena = &dc->arena;
    q->route = &dc->route;
    q->query = &dc->query;
    q->media = call_media(c);
    q->user_agent = view_str(dc->all->agent);
    err = arena_copy(&dc->arena, c->body, &q->body);
    if (err != 0) {
        return err;
    }
    if (server != NULL && !server->prepare(server, q)) {
        return call_end_later(dc);
    }
    if (!call_is_possible(&dc->route)) {
        return KVS_E_INVALID;
    }
    return server != NULL || strcmp(c->method, "GET") == 0
               ? kube_registry_submit(dc->all->registry, q)
               : call_list_servers(dc);
}

int kube_direct_call(struct kube_direct_calls *d, struct kube_call *c)
{
    struct direct_call *dc = kvs_calloc(1, sizeof *dc);
    int err;

    if (dc == NULL) {
        return KVS_E_NOMEM;
    }
    dc->all = d;
    dc->call = c;
    arena_init(&dc->arena, 0);
    kube_request_init(&dc->request);
    err = call_submit(dc, c);
    if (err != 0) {
        call_free(dc);
        return err;
    }
    d->n++;
    return 0;
}
