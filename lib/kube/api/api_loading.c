#include "kube/api/api_loading.h"

#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/access/auth/authorizer.h"
#include "kube/api/users/wait.h"

enum {
    WAIT_MS = 30 * 1000,
    CHECK_MS = 5000, /* for calls that have waited that long, or have been canceled */
    /* The calls are not authenticated yet. This allows four for each node of the largest cluster.
     */
    HELD_MAX = 20000,
    /* In one turn of the loop. All at once would overflow the queues of flow control. */
    RELEASED_MAX = 64,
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

/* Watches wait, since the caches get no events yet and cannot recall earlier ones. */
static bool loading_has_resource(const struct api_call *c, const struct kube_access *a)
{
    const struct kube_resource *r = kube_resource_find(a->group, a->version, a->resource);
    const struct kube_cache *cache = r == NULL ? NULL : kube_registry_cache(c->api->registry, r);

    if (cache == NULL || !cache->loaded || kube_authorizer_reads_pods(a) ||
        (a->sub.len > 0 && !view_equal_str(a->sub, "status"))) {
        return false;
    }
    return view_equal_str(a->verb, "get") || view_equal_str(a->verb, "list") ||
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

/* A resource with webhooks or policies that cannot be decrypted; NULL if there is none. */
static const struct kube_resource *loading_sealed_guard(const struct kube_api *api)
{
    static const enum kube_resource_id guards[] = {
        KUBE_RES_MUTATING_ADMISSION_POLICY,           KUBE_RES_MUTATING_ADMISSION_POLICY_BINDING,
        KUBE_RES_MUTATING_WEBHOOK_CONFIGURATION,      KUBE_RES_VALIDATING_ADMISSION_POLICY,
        KUBE_RES_VALIDATING_ADMISSION_POLICY_BINDING, KUBE_RES_VALIDATING_WEBHOOK_CONFIGURATION};

    if (!kube_registry_has_sealed(api->registry)) {
        return NULL;
    }
    for (size_t i = 0; i < ARRAY_LEN(guards); i++) {
        const struct kube_resource *r = kube_resource_of(guards[i]);
        const struct kube_cache *cache = kube_registry_cache(api->registry, r);

        if (cache != NULL && cache->sealed) {
            return r;
        }
    }
    return NULL;
}

/* --- refusing --------------------------------------------------------------------------------- */

static void loading_refuse(struct api_call *c)
{
    struct kube_status status;

    kube_status_init(&status);
    kube_status_loading(&status);
    api_reply_status(c, &status);
    kube_status_fini(&status);
}

static bool loading_needs_admission(const struct kube_access *a)
{
    bool streams = kube_access_is_long(a) && a->sub.len > 0 && !view_equal_str(a->sub, "log");

    return a->is_resource &&
           (streams || !(view_equal_str(a->verb, "get") || view_equal_str(a->verb, "list") ||
                         view_equal_str(a->verb, "watch")));
}

/* The configuration itself passes no webhook, so it can still be repaired. */
bool api_loading_refuse_unguarded(struct api_call *c)
{
    const struct kube_access *a = &c->access;
    const struct kube_resource *guard = loading_sealed_guard(c->api);
    struct kube_status status;

    if (guard == NULL || !loading_needs_admission(a) || view_equal_str(a->group, guard->group)) {
        return false;
    }
    kube_status_init(&status);
    kube_status_internal(&status,
                         "admission cannot decrypt one of the %s; add its key to "
                         "--encryption-provider-config",
                         guard->plural);
    api_reply_status(c, &status);
    kube_status_fini(&status);
    return true;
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

static bool loading_may_wait(const struct api_call *c)
{
    return !c->api->closing && c->api->loading.n_held < HELD_MAX &&
           (clock_ns(loop_clock(c->api->loop)) - c->begun_ns) / NS_PER_MS < WAIT_MS;
}

static void loading_hold(struct api_call *c)
{
    struct api_loading *l = &c->api->loading;

    c->go_on = api_loading_enter;
    api_wait_begin(c, &l->held);
    l->n_held++;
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

/* Lets up to `most` of the calls that are due enter again. */
static void loading_release(struct kube_api *api, size_t most)
{
    struct api_loading *l = &api->loading;
    struct list some;

    list_init(&some);
    for (size_t i = 0; i < most && !list_empty(&l->due); i++) {
        list_push_back(&some, list_pop_front(&l->due));
        l->n_held--;
    }
    if (!list_empty(&l->due)) {
        loop_task_post(api->loop, &l->release);
    }
    api_wait_end(api, &some);
}

static void loading_release_some(struct loop_task *t)
{
    loading_release(container_of(t, struct kube_api, loading.release), RELEASED_MAX);
}

static void loading_retry_all(struct kube_api *api)
{
    list_splice_back(&api->loading.due, &api->loading.held);
    loop_task_post(api->loop, &api->loading.release);
}

static void loading_has_more(struct kube_loading_wait *w)
{
    loading_retry_all(container_of(w, struct kube_api, loading.more));
}

static void loading_check(struct loop_timer *t)
{
    loading_retry_all(container_of(t, struct kube_api, loading.timer));
}

/* --- life ------------------------------------------------------------------------------------- */

void api_loading_init(struct kube_api *api, bool is_early, void (*go)(struct api_call *c))
{
    struct api_loading *l = &api->loading;

    *l = (struct api_loading){.is_early = is_early, .go = go, .more = {.cb = loading_has_more}};
    list_init(&l->held);
    list_init(&l->due);
    list_init(&l->more.node);
    loop_task_init(&l->release, loading_release_some);
    loop_timer_init(api->loop, &l->timer, loading_check);
}

void kube_api_serve_all(struct kube_api *api)
{
    api->loading.is_early = false;
    loading_retry_all(api);
}

void api_loading_stop(struct kube_api *api)
{
    struct api_loading *l = &api->loading;

    kvs_assert(api->closing);
    list_remove(&l->more.node);
    loop_timer_stop(&l->timer);
    loop_task_cancel(&l->release);
    list_splice_back(&l->due, &l->held);
    loading_release(api, SIZE_MAX);
}
