#include "api.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/view.h"
#include "cluster.h"
#include "kube/api/bootstrap.h"
#include "kube/api/upkeep/default_cidr.h"
#include "kube/api/upkeep/definer.h"
#include "objects.h"
#include "sandbox.h"
#include "store.h"
#include "stuck.h"

SIM_REPLACES(kube_store_write);

struct request {
    struct list node;
    struct exchange *exchange;
    struct arena arena;
    struct kube_route route;
    struct kube_query query;
    struct kube_user user;
    struct kvs_view group;
    struct kube_request inner;
};

static struct {
    struct sim_process *ready;
    struct kube_registry *registry;
    struct kube_address_ranges ranges;
    struct list requests;
    const struct exchange *writer;
    struct api_write last_write;
} api;

struct sim_process *api_process(void)
{
    return api.ready != NULL && !api.ready->is_dead ? api.ready : NULL;
}

const struct exchange *api_writer(void)
{
    return api.writer;
}

const struct api_write *api_last_write(void)
{
    return &api.last_write;
}

int __wrap_kube_store_write(struct kube_store *s, struct kube_store_write *w)
{
    int err;

    LIST_FOREACH(it, &api.requests)
    {
        if (&list_entry(it, struct request, node)->inner.write == w) {
            api.writer = list_entry(it, struct request, node)->exchange;
        }
    }
    err = __real_kube_store_write(s, w);
    api.writer = NULL;
    return err;
}

/* --- requests --------------------------------------------------------------------------------- */

static void request_free(struct request *r)
{
    list_remove(&r->node);
    kube_request_fini(&r->inner);
    arena_fini(&r->arena);
    kvs_free(r);
}

static void note_unrest(const char *text)
{
    api.last_write.at_ms = sim_now_ms();
    (void)memccpy(api.last_write.text, text, 0, sizeof api.last_write.text - 1);
}

static void request_note(const struct request *r, unsigned code)
{
    const struct exchange *x = r->exchange;
    bool is_heartbeat = x->resource == KUBE_RES_NODE && x->client->machine != NULL;
    const char *text;

    if (same(x->method, "GET") || x->resource == KUBE_RES_LEASE || x->resource == KUBE_RES_EVENT) {
        return;
    }
    text = sim_text("%s: %s %s: %u %.*s", x->client->name, x->method, x->path.data, code,
                    PRINT_VIEW(buf_view(&r->inner.status.message)));
    sim_trace("%s", text);
    if (!is_heartbeat) {
        note_unrest(text);
    }
}

static void request_done(struct kube_request *q)
{
    struct request *r = container_of(q, struct request, inner);
    unsigned code = q->status.code != 0 ? q->status.code : q->code;

    if (q->status.code != 0) {
        buf_clear(&q->json);
        kube_status_write(&q->status, &q->json);
    }
    request_note(r, code);
    network_answer(r->exchange, code, buf_view(&q->json),
                   code == 201 || same(r->exchange->method, "GET") ? store_revision() : 0);
    request_free(r);
}

static void request_submit(void *ctx)
{
    struct request *r = ctx;
    const struct exchange *x = r->exchange;
    struct kube_request *q = &r->inner;

    r->group = view_str(view_starts_with(view_str(x->user), "system:node:") ? KUBE_GROUP_NODES
                                                                            : KUBE_GROUP_MASTERS);
    r->user = (struct kube_user){.name = view_str(x->user), .groups = &r->group, .n_groups = 1};
    q->cb = request_done;
    q->arena = &r->arena;
    q->route = &r->route;
    q->query = &r->query;
    q->user = &r->user;
    q->user_agent = view_str(x->user);
    q->body = buf_view(&x->body);
    q->media = x->body.len == 0 ? KUBE_MEDIA_NONE : kube_media_parse(view_str(x->content_type));
    kvs_assert(kube_registry_submit(api.registry, q) == 0);
}

static void request_time_out(void *ctx)
{
    struct request *r = ctx;

    kube_status_late(&r->inner.status);
    request_done(&r->inner);
}

/* The name in the path, or the name or the prefix in the body of a creation. */
static const char *request_subject(const struct request *r)
{
    const struct buf *body = &r->exchange->body;
    yyjson_doc *doc;
    const char *name;

    if (r->route.name.len > 0) {
        return sim_text("%.*s", PRINT_VIEW(r->route.name));
    }
    doc = yyjson_read((const char *)body->data, body->len, 0);
    name = json_text(yyjson_doc_get_root(doc), "/metadata/name");
    name = sim_text("%s", name[0] != '\0'
                              ? name
                              : json_text(yyjson_doc_get_root(doc), "/metadata/generateName"));
    yyjson_doc_free(doc);
    return name;
}

/* "delete:pods", "update:jobs/status". A patch counts as an update. */
static enum stuck_fate request_fate(const struct request *r)
{
    const struct kube_route *route = &r->route;
    enum kube_action action =
        route->action == KUBE_ACTION_PATCH ? KUBE_ACTION_UPDATE : route->action;
    bool has_sub = route->sub != KUBE_SUB_NONE;

    if (!stuck_concerns(route->resource->plural) || same(r->exchange->client->name, "user")) {
        return STUCK_NOT;
    }
    return stuck_judge(sim_text("%s:%s%s%s", kube_action_name(action), route->resource->plural,
                                has_sub ? "/" : "",
                                has_sub ? kube_subresource_name(route->sub) : ""),
                       request_subject(r));
}

static void request_dispatch(struct request *r)
{
    switch (request_fate(r)) {
    case STUCK_NOT:
        request_submit(r);
        break;
    case STUCK_REFUSED:
        kube_status_forbidden(&r->inner.status, r->route.resource, r->route.name, STUCK_REASON);
        request_done(&r->inner);
        break;
    case STUCK_SLOW:
        sim_after(api.ready, STUCK_SLOW_MS, request_submit, r);
        break;
    case STUCK_HANGS:
        sim_after(api.ready, 61000, request_time_out, r);
        break;
    }
}

static bool request_route(struct request *r)
{
    struct exchange *x = r->exchange;
    const char *path = (const char *)x->path.data;
    const char *mark = strchrnul(path, '?');

    if (kube_route_parse(&r->arena, kube_registry_catalog(api.registry), view_str(x->method),
                         view_between(path, mark), view_str(mark + (*mark == '?')), &r->route,
                         &r->query, &r->inner.status) != 0) {
        return false;
    }
    if (r->route.kind != KUBE_ROUTE_RESOURCE || r->route.resource->storage == NULL) {
        kube_status_no_path(&r->inner.status);
        return false;
    }
    x->resource = r->route.resource->id;
    return true;
}

/* Events are half of all writes and no program reads them, so most layouts do not store them. */
static bool request_takes_event(struct exchange *x)
{
    if (x->resource != KUBE_RES_EVENT || x->body.len == 0) {
        return false;
    }
    stuck_hear_event(buf_view(&x->body));
    if (!cluster_has("bookkeeping")) {
        network_answer(x, same(x->method, "POST") ? 201 : 200, view_str("{}"), 0);
    }
    return !cluster_has("bookkeeping");
}

void api_serve(struct exchange *x)
{
    struct request *r;

    if (api_computed_serve(x)) {
        return;
    }
    r = sim_alloc(sizeof *r);
    r->exchange = x;
    list_push_back(&api.requests, &r->node);
    arena_init(&r->arena, 0);
    kube_request_init(&r->inner);
    if (!request_route(r)) {
        /* Asking again and again for what is not served keeps a cluster from being quiet. */
        note_unrest(sim_text("%s: %s %s", x->client->name, x->method, x->path.data));
        request_done(&r->inner);
    } else if (rng_percent(sim_rng(), x->client->link.error_percent)) {
        kube_status_internal(&r->inner.status, "a passing failure");
        request_done(&r->inner);
    } else if (r->route.action == KUBE_ACTION_LIST || r->route.action == KUBE_ACTION_WATCH) {
        api_watch_serve(api.registry, x, &r->route, &r->query);
        request_free(r);
    } else if (request_takes_event(x)) {
        request_free(r);
    } else {
        request_dispatch(r);
    }
}

/* --- starting --------------------------------------------------------------------------------- */

static void api_is_complete(void *process)
{
    api.ready = process;
}

static void api_has_namespaces(void *process, int status)
{
    struct sim_process *p = process;
    struct kube_default_cidr *keeper;
    struct kube_definer *definer;

    kvs_assert(status == 0);
    kvs_assert(kube_definer_open(api.registry, p->log, &definer) == 0);
    kvs_assert(kube_default_cidr_open(api.registry, &api.ranges, p->log, api_is_complete, p,
                                      &keeper) == 0);
}

static void api_is_loaded(void *process)
{
    kvs_assert(kube_bootstrap_restore(api.registry, api_has_namespaces, process) == 0);
}

void api_main(struct sim_process *p, void *ctx)
{
    struct kube_registry_options options = {.loop = p->loop,
                                            .clock = &p->clock,
                                            .seed = rng_next(sim_rng()),
                                            .log = p->log,
                                            .window = 32,
                                            .serves = true,
                                            .ranges = &api.ranges};
    struct kvs_error error = {0};
    struct kvs_client *client;

    (void)ctx;
    list_init(&api.requests);
    kvs_assert(kube_address_ranges_parse("10.96.0.0/27,fd00:96::/120", "30000-30031", &api.ranges,
                                         &error) == 0);
    api.ranges.has_cidrs = true;
    kvs_assert(kvs_client_open(NULL, &client, &error) == 0);
    kvs_assert(kube_store_new(p->loop, client, &options.store) == 0);
    kvs_assert(kube_registry_open(&options, &api.registry) == 0);
    kube_registry_on_ready(api.registry, api_is_loaded, p);
}
