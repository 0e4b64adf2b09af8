#include "kube/api/api_loading.h"

#include <string.h>

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/access/auth/authorizer.h"
#include "kube/api/api_share.h"
#include "kube/api/users/wait.h"
#include "loop/stream.h"

enum {
    WAIT_MS = 30 * 1000,
    CHECK_MS = 5000, /* for calls that have been canceled */
    /* Held calls take streams of their connections, which have 250, and their bodies count towards
     * the budget of anonymous clients. Leases must still get through. */
    HELD_MAX = 200,
    HELD_BODIES_MAX = 32,
    /* Refused watches come back every second, and those of thousands of nodes would leave the
     * loading little time. So a node's connection may have this many waiting, beside the others,
     * and all such connections this many for each Node. */
    HELD_OF_NODE_MAX = 32,
    RESUMED_PER_TURN = 64, /* of the nodes' calls */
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

/* --- waiting ---------------------------------------------------------------------------------- */

/* The user that a node's certificate names, or NULL. It only decides where a call waits. */
static const char *loading_node_user(const struct api_call *c)
{
    const struct stream_peer *peer = rpc_call_peer(c->call);

    for (size_t i = 0; peer != NULL && peer->verified && i < peer->n_organizations; i++) {
        if (strcmp(peer->organizations[i], KUBE_GROUP_NODES) == 0) {
            return peer->common_name;
        }
    }
    return NULL;
}

static size_t loading_count_nodes(const struct kube_api *api)
{
    const struct kube_cache *nodes =
        kube_registry_cache(api->registry, kube_resource_of(KUBE_RES_NODE));

    return nodes == NULL ? 0 : nodes->objects.count;
}

/* Also names the node's connection: anonymous ones are closed when thousands of them are idle. */
static bool loading_has_room_for_node(struct api_call *c)
{
    const char *user = loading_node_user(c);

    return user != NULL && api_share_charge_certificate(c, user) &&
           !rpc_http_has_unread_body(c->call) && rpc_call_conn_parked(c->call) < HELD_OF_NODE_MAX &&
           c->api->loading.n_held[API_HOLD_OF_NODE] <
               HELD_OF_NODE_MAX * loading_count_nodes(c->api);
}

/* Sets c->hold. False if too many calls are waiting. */
static bool loading_find_room(struct api_call *c)
{
    const size_t *n = c->api->loading.n_held;

    if (loading_has_room_for_node(c)) {
        c->hold = API_HOLD_OF_NODE;
        return true;
    }
    c->hold = rpc_http_has_unread_body(c->call) ? API_HOLD_BODY : API_HOLD_PLAIN;
    return n[API_HOLD_PLAIN] + n[API_HOLD_BODY] < HELD_MAX &&
           (c->hold == API_HOLD_PLAIN || n[API_HOLD_BODY] < HELD_BODIES_MAX);
}

/* Moves a held call to `due`, for api_wait_end. */
static void loading_take(struct api_call *c, struct list *due)
{
    kvs_assert(c->api->loading.n_held[c->hold] > 0);
    c->api->loading.n_held[c->hold]--;
    rpc_call_set_parked(c->call, false);
    loop_timer_stop(&c->timeout);
    list_remove(&c->wait.node);
    list_push_back(due, &c->wait.node);
}

static void loading_give_up(struct api_call *c)
{
    c->go_on = NULL;
    loading_refuse(c);
}

static void loading_waited_too_long(struct loop_timer *t)
{
    struct api_call *c = container_of(t, struct api_call, timeout);
    struct list due;

    list_init(&due);
    loading_take(c, &due);
    c->go_on = loading_give_up;
    api_wait_end(c->api, &due);
}

/* False if the call has waited too long, or there is no room for it. */
static bool loading_hold(struct api_call *c)
{
    struct api_loading *l = &c->api->loading;
    uint64_t waited_ms = (clock_ns(loop_clock(c->api->loop)) - c->begun_ns) / NS_PER_MS;
    uint64_t timeout_ms = api_late_after_ms(c);
    uint64_t most_ms = timeout_ms > 0 && timeout_ms < WAIT_MS ? timeout_ms : WAIT_MS;

    if (c->api->closing || waited_ms >= most_ms || !loading_find_room(c)) {
        return false;
    }
    c->go_on = api_loading_enter;
    api_wait_begin(c, c->hold == API_HOLD_OF_NODE ? &l->of_nodes : &l->held);
    l->n_held[c->hold]++;
    rpc_call_set_parked(c->call, c->hold == API_HOLD_OF_NODE);
    loop_timer_init(c->api->loop, &c->timeout, loading_waited_too_long);
    loop_timer_start(&c->timeout, most_ms - waited_ms);
    if (list_empty(&l->more.node)) {
        kube_registry_await_more(c->api->registry, &l->more);
    }
    if (!l->timer.active) {
        loop_timer_start(&l->timer, CHECK_MS);
    }
    return true;
}

void api_loading_enter(struct api_call *c)
{
    c->go_on = NULL;
    if (loading_can_serve(c)) {
        c->api->loading.go(c);
    } else if (rpc_call_is_canceled(c->call)) {
        api_drop(c);
    } else if (!loading_hold(c)) {
        loading_refuse(c);
    }
}

/* The held calls enter again. When the loading is over, those of nodes do so in portions, or they
 * would overflow the queues of flow control. */
static void loading_release(struct kube_api *api)
{
    struct api_loading *l = &api->loading;
    size_t most = loading_is_over(api) && !api->closing ? RESUMED_PER_TURN : SIZE_MAX;
    struct list due;

    list_init(&due);
    while (!list_empty(&l->held)) {
        loading_take(list_entry(l->held.next, struct api_call, wait.node), &due);
    }
    for (; most > 0 && !list_empty(&l->of_nodes); most--) {
        loading_take(list_entry(l->of_nodes.next, struct api_call, wait.node), &due);
    }
    if (!list_empty(&l->of_nodes)) {
        loop_timer_start(&l->timer, 0);
    }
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
    list_init(&l->of_nodes);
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
