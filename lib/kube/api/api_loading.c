#include "kube/api/api_loading.h"

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/access/auth/authorizer.h"
#include "kube/api/users/wait.h"
#include "loop/stream.h"

enum {
    WAIT_MS = 30 * 1000,
    CHECK_MS = 5000, /* for calls that have waited that long, or have been canceled */
    /* Held calls take streams of their connections, which have 250, and their bodies count towards
     * the budget of anonymous clients. Leases must still get through. */
    HELD_MAX = 200,
    HELD_BODIES_MAX = 32,
    NS_PER_MS = 1000000,
};

/* --- what can be served ----------------------------------------------------------------------- */

static bool loading_is_over(const struct kube_api *api)
{
    return !api->loading.is_early && kube_registry_loaded(api->registry) == KUBE_LOADED_ALL;
}

/* A token may be bound to a pod. */
static bool loading_may_have_token(const struct api_call *c)
{
    struct kvs_view value;

    return rpc_call_header(c->call, "authorization", &value) || rpc_http_wants_websocket(c->call);
}

static bool loading_is_below(struct kvs_view path, const char *root)
{
    size_t len = view_str(root).len;

    return view_starts_with(path, root) &&
           (path.len == len || ((const char *)path.data)[len] == '/');
}

/* The caches get no events yet. A watch or a list of the current state would wait for them in a
 * seat of flow control, which leases need. */
static bool loading_has_resource(const struct api_call *c, const struct kube_access *a)
{
    const struct kube_resource *r = kube_resource_find(a->group, a->version, a->resource);
    const struct kube_cache *cache = r == NULL ? NULL : kube_registry_cache(c->api->registry, r);

    if (cache == NULL || !cache->loaded || kube_authorizer_reads_pods(a) ||
        (a->sub.len > 0 && !view_equal_str(a->sub, "status"))) {
        return false;
    }
    return view_equal_str(a->verb, "get") ||
           (view_equal_str(a->verb, "list") && a->options != NULL &&
            view_equal_str(a->options->resource_version, "0")) ||
           (kube_is_admitted_early(r) &&
            (view_equal_str(a->verb, "create") || view_equal_str(a->verb, "update") ||
             view_equal_str(a->verb, "patch")));
}

static bool loading_can_serve(const struct api_call *c)
{
    struct kvs_view path = rpc_call_path(c->call);
    struct kube_access a;

    if (loading_is_over(c->api)) {
        return true;
    }
    if (loading_may_have_token(c)) {
        return false;
    }
    if (loading_is_below(path, "/livez") || loading_is_below(path, "/readyz") ||
        loading_is_below(path, "/healthz")) {
        return true;
    }
    if (kube_registry_loaded(c->api->registry) < KUBE_LOADED_EARLY ||
        kube_access_parse(c->arena, rpc_http_method(c->call), path, rpc_http_query(c->call), &a) !=
            0) {
        return false;
    }
    return a.is_resource ? loading_has_resource(c, &a)
                         : loading_is_below(path, "/api") || loading_is_below(path, "/apis") ||
                               loading_is_below(path, "/version");
}

static void loading_refuse(struct api_call *c)
{
    struct kube_status status;

    kube_status_init(&status);
    kube_status_loading(&status);
    api_reply_status(c, &status);
    kube_status_fini(&status);
}

bool api_loading_refuse(struct api_call *c)
{
    if (loading_can_serve(c)) {
        return false;
    }
    loading_refuse(c);
    return true;
}

static bool loading_may_wait(const struct api_call *c)
{
    const struct api_loading *l = &c->api->loading;

    return !c->api->closing && l->n_held < HELD_MAX &&
           (l->n_bodies < HELD_BODIES_MAX || !rpc_http_has_unread_body(c->call)) &&
           (clock_ns(loop_clock(c->api->loop)) - c->begun_ns) / NS_PER_MS < WAIT_MS;
}

static void loading_hold(struct api_call *c)
{
    struct api_loading *l = &c->api->loading;

    c->go_on = api_loading_enter;
    api_wait_begin(c, &l->held);
    l->n_held++;
    l->n_bodies += rpc_http_has_unread_body(c->call);
    if (list_empty(&l->more.node)) {
        kube_registry_await_more(c->api->registry, &l->more);
    }
    if (!l->timer.active) {
        loop_timer_start(&l->timer, CHECK_MS);
    }
}

void api_loading_enter(struct api_call *c)
{
    c->go_on = NULL;
    if (loading_can_serve(c)) {
        c->api->loading.go(c);
    } else if (rpc_call_is_canceled(c->call)) {
        api_drop(c);
    } else if (loading_may_wait(c)) {
        loading_hold(c);
    } else {
        loading_refuse(c);
    }
}

/* All held calls enter again. */
static void loading_release(struct kube_api *api)
{
    struct api_loading *l = &api->loading;
    struct list due;

    list_init(&due);
    list_splice_back(&due, &l->held);
    l->n_held = 0;
    l->n_bodies = 0;
    api_wait_end(api, &due);
}

static void loading_check(struct loop_timer *t)
{
    loading_release(container_of(t, struct kube_api, loading.timer));
}

static void loading_has_more(struct kube_loading_wait *w)
{
    loop_timer_start(&container_of(w, struct api_loading, more)->timer, 0);
}

/* --- life ------------------------------------------------------------------------------------- */

void api_loading_init(struct kube_api *api, bool is_early, void (*go)(struct api_call *c))
{
    struct api_loading *l = &api->loading;

    *l = (struct api_loading){.is_early = is_early, .go = go, .more = {.cb = loading_has_more}};
    list_init(&l->held);
    list_init(&l->more.node);
    loop_timer_init(api->loop, &l->timer, loading_check);
    /* Otherwise thousands of nodes that reconnect double the time until the server is ready. */
    loop_slow_handshakes(api->loop, is_early);
}

void kube_api_serve_all(struct kube_api *api)
{
    api->loading.is_early = false;
    loop_slow_handshakes(api->loop, false);
    loop_timer_start(&api->loading.timer, 0);
}

void api_loading_stop(struct kube_api *api)
{
    kvs_assert(api->closing);
    list_remove(&api->loading.more.node);
    loop_timer_stop(&api->loading.timer);
    loading_release(api);
}
