#include "kube/api/api_share.h"

#include <time.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/checksum.h"
#include "base/map.h"
#include "base/view.h"

enum {
    NS_PER_MS = 1000000,
    LARGE_BYTES = 64 * 1024,   /* of body and stored object; smaller requests are not counted */
    UNDER_WAY_BYTES = 2 << 20, /* of a client's large requests; one may always run */
    LONG_NS = 20 * NS_PER_MS,  /* of CPU: a request that takes less causes no pause */
    PAUSE_FACTOR = 3,          /* leaves three quarters of the thread to the others */
    PAUSE_MAX_MS = 5000,
    COMPANY_MS = 1000, /* for so long after its last request, a client counts as active */
    WAITING_MAX = 1000,
    WAIT_MAX_MS = 15000,
};

struct api_shares {
    struct map clients; /* struct share, by id; only those with something to keep */
    uint64_t seed;      /* of ids, so that nobody can choose a name with another client's */
    uint64_t last_id;   /* of the last request */
    uint64_t last_ms;
    uint64_t other_ms; /* of the last request of any other client */
};

struct share {
    struct api_shares *all;
    struct loop *loop;
    uint64_t id;
    size_t under_way_bytes;
    uint64_t paused_until_ms;
    struct list waiting; /* struct api_turn.node */
    unsigned n_waiting;
    struct loop_timer due; /* lets the next call in, or frees this */
};

struct api_turn {
    struct list node; /* empty: it runs */
    struct share *share;
    struct api_call *call;
    void (*go)(struct api_call *c);
    size_t bytes;
};

/* --- clients ---------------------------------------------------------------------------------- */

static uint64_t client_id(const struct api_call *c)
{
    uint64_t seed = c->api->shares->seed;
    struct kvs_view namespace;
    struct kvs_view name;

    if (kube_user_service_account(c->user.name, &namespace, &name) &&
        !view_equal_str(namespace, "kube-system")) {
        return checksum64(namespace.data, namespace.len, seed + 1);
    }
    return checksum64(c->user.name.data, c->user.name.len, seed);
}

static bool call_is_exempt(const struct api_call *c)
{
    struct kvs_view path = rpc_call_path(c->call);

    return kube_user_in(&c->user, KUBE_GROUP_MASTERS) ||
           (view_equal_str(c->access.verb, "get") &&
            (view_equal_str(path, "/livez") || view_equal_str(path, "/readyz") ||
             view_equal_str(path, "/healthz")));
}

static void shares_note(struct api_shares *all, uint64_t id, uint64_t now_ms)
{
    if (id != all->last_id) {
        all->other_ms = all->last_ms;
        all->last_id = id;
    }
    all->last_ms = now_ms;
}

static bool shares_have_company(const struct api_shares *all, uint64_t id, uint64_t now_ms)
{
    uint64_t other_ms = id == all->last_id ? all->other_ms : all->last_ms;

    return other_ms != 0 && now_ms - other_ms < COMPANY_MS;
}

bool api_share_charge(struct api_call *c)
{
    uint64_t id = client_id(c);

    shares_note(c->api->shares, id, loop_now_ms(c->api->loop));
    if (view_equal_str(c->user.name, KUBE_USER_ANONYMOUS)) {
        return true;
    }
    if (rpc_call_set_client(c->call, id, call_is_exempt(c)) != 0) {
        api_fail(c);
        return false;
    }
    if (rpc_call_is_over_budget(c->call)) {
        api_limit_refuse(c);
        return false;
    }
    return true;
}

/* --- turns ------------------------------------------------------------------------------------ */

static uint64_t share_pause_ms(const struct share *s)
{
    uint64_t now_ms = clock_ms(loop_clock(s->loop));

    return s->paused_until_ms > now_ms ? s->paused_until_ms - now_ms : 0;
}

static bool share_has_room(const struct share *s, size_t bytes)
{
    return bytes == 0 || s->under_way_bytes == 0 || s->under_way_bytes + bytes <= UNDER_WAY_BYTES;
}

static void share_wake(struct share *s)
{
    loop_timer_start(&s->due, share_pause_ms(s));
}

static void turn_stop_waiting(struct api_turn *t)
{
    list_remove(&t->node);
    t->share->n_waiting--;
    loop_timer_stop(&t->call->timeout);
    rpc_call_on_cancel(t->call->call, NULL);
    rpc_call_set_user(t->call->call, NULL);
}

/* Answers that the client has not read may have piled up while the call waited. */
static void turn_begin(struct api_turn *t)
{
    t->share->under_way_bytes += t->bytes;
    if (rpc_call_is_over_budget(t->call->call)) {
        api_limit_refuse(t->call);
    } else {
        t->go(t->call);
    }
}

/* Small requests do not wait for room, so they may pass large ones. */
static struct api_turn *share_next(struct share *s)
{
    bool is_first = true;

    LIST_FOREACH(it, &s->waiting)
    {
        struct api_turn *t = list_entry(it, struct api_turn, node);

        if (t->bytes == 0 || (is_first && share_has_room(s, t->bytes))) {
            return t;
        }
        is_first = false;
    }
    return NULL;
}

static void share_is_due(struct loop_timer *timer)
{
    struct share *s = container_of(timer, struct share, due);
    struct api_turn *t;

    while (share_pause_ms(s) == 0 && (t = share_next(s)) != NULL) {
        turn_stop_waiting(t);
        turn_begin(t);
    }
    if (share_pause_ms(s) > 0 || share_next(s) != NULL) {
        share_wake(s);
    } else if (s->under_way_bytes == 0) {
        kvs_assert(s->n_waiting == 0);
        loop_timer_stop(&s->due);
        (void)map_remove(&s->all->clients, s->id);
        kvs_free(s);
    }
}

/* NULL if out of memory. */
static struct share *share_get(struct kube_api *api, uint64_t id)
{
    struct share *s = map_get(&api->shares->clients, id);

    if (s != NULL) {
        return s;
    }
    s = kvs_calloc(1, sizeof *s);
    if (s == NULL || map_put(&api->shares->clients, id, s) != 0) {
        kvs_free(s);
        return NULL;
    }
    s->all = api->shares;
    s->loop = api->loop;
    s->id = id;
    list_init(&s->waiting);
    loop_timer_init(api->loop, &s->due, share_is_due);
    share_wake(s);
    return s;
}

static size_t stored_bytes(const struct api_call *c)
{
    const struct kube_access *a = &c->access;
    struct kube_registry *registry = c->api->registry;
    const struct kube_resource *r =
        !a->is_resource || a->name.len == 0
            ? NULL
            : kube_catalog_find(kube_registry_catalog(registry), a->group, a->version, a->resource);
    const struct kube_cache *cache = r == NULL ? NULL : kube_registry_cache(registry, r);
    const struct kube_item *item;
    struct buf key;

    if (cache == NULL) {
        return 0;
    }
    buf_init(&key);
    if (r->namespaced) {
        buf_append_view(&key, a->namespace);
        buf_append_u8(&key, '/');
    }
    buf_append_view(&key, a->name);
    item = key.failed ? NULL : kube_cache_get(cache, buf_view(&key));
    buf_fini(&key);
    return item == NULL ? 0 : item->json->len;
}

/* 0: it is not counted. Watches and the like would never give their room back. */
static size_t call_bytes(const struct api_call *c)
{
    size_t bytes =
        kube_access_is_long(&c->access) ? 0 : rpc_call_request(c->call).len + stored_bytes(c);

    return bytes < LARGE_BYTES ? 0 : bytes;
}

static void turn_canceled(struct rpc_call *call)
{
    struct api_turn *t = rpc_call_user(call);

    api_drop(t->call);
}

static void turn_waited_too_long(struct loop_timer *timer)
{
    api_limit_refuse(container_of(timer, struct api_call, timeout));
}

static void turn_wait(struct api_turn *t)
{
    struct api_call *c = t->call;
    uint64_t most_ms = api_late_after_ms(c) / 4;

    list_push_back(&t->share->waiting, &t->node);
    t->share->n_waiting++;
    rpc_call_set_user(c->call, t);
    rpc_call_on_cancel(c->call, turn_canceled);
    loop_timer_init(c->api->loop, &c->timeout, turn_waited_too_long);
    loop_timer_start(&c->timeout, most_ms == 0 || most_ms > WAIT_MAX_MS ? WAIT_MAX_MS : most_ms);
    share_wake(t->share);
}

void api_share_enter(struct api_call *c, void (*go)(struct api_call *c))
{
    bool is_exempt = call_is_exempt(c);
    uint64_t id = client_id(c);
    size_t bytes = is_exempt ? 0 : call_bytes(c);
    struct share *s = map_get(&c->api->shares->clients, id);
    struct api_turn *t;

    if (is_exempt || (bytes == 0 && (s == NULL || share_pause_ms(s) == 0))) {
        go(c);
        return;
    }
    s = share_get(c->api, id);
    if (s != NULL && s->n_waiting >= WAITING_MAX) {
        api_limit_refuse(c);
        return;
    }
    t = s == NULL ? NULL : arena_alloc(c->arena, sizeof *t);
    if (t == NULL) {
        api_fail(c);
        return;
    }
    *t = (struct api_turn){.share = s, .call = c, .go = go, .bytes = bytes};
    list_init(&t->node);
    c->turn = t;
    if (s->n_waiting == 0 && share_pause_ms(s) == 0 && share_has_room(s, bytes)) {
        turn_begin(t);
    } else {
        turn_wait(t);
    }
}

/* A small request that has begun holds nothing, and its share may be gone. */
void api_share_leave(struct api_call *c)
{
    struct api_turn *t = c->turn;

    c->turn = NULL;
    if (t != NULL && !list_empty(&t->node)) {
        turn_stop_waiting(t);
        share_wake(t->share);
    } else if (t != NULL && t->bytes > 0) {
        t->share->under_way_bytes -= t->bytes;
        share_wake(t->share);
    }
}

/* --- time ------------------------------------------------------------------------------------- */

/* Not the time of day: a client is not to blame for a busy machine. */
static uint64_t thread_cpu_ns(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static void share_pause(struct kube_api *api, uint64_t id, uint64_t used_ns)
{
    struct share *s = share_get(api, id);
    uint64_t pause_ms;

    if (s != NULL) {
        pause_ms = share_pause_ms(s) + PAUSE_FACTOR * used_ns / NS_PER_MS;
        s->paused_until_ms =
            clock_ms(loop_clock(api->loop)) + (pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
        share_wake(s);
    }
}

struct api_stopwatch api_share_start(const struct api_call *c)
{
    uint64_t id = client_id(c);

    if (call_is_exempt(c) || !shares_have_company(c->api->shares, id, loop_now_ms(c->api->loop))) {
        return (struct api_stopwatch){.api = NULL};
    }
    return (struct api_stopwatch){.api = c->api, .id = id, .begun_ns = thread_cpu_ns()};
}

void api_share_stop(const struct api_stopwatch *w)
{
    uint64_t used_ns = w->api == NULL ? 0 : thread_cpu_ns() - w->begun_ns;

    if (used_ns >= LONG_NS) {
        share_pause(w->api, w->id, used_ns);
    }
}

/* --- life ------------------------------------------------------------------------------------- */

int api_shares_new(struct api_shares **ret_shares)
{
    struct api_shares *all = kvs_calloc(1, sizeof *all);

    if (all == NULL) {
        return KVS_E_NOMEM;
    }
    map_init(&all->clients);
    all->seed = clock_system()->wall_ns(clock_system()->ctx) ^ (uintptr_t)all;
    *ret_shares = all;
    return 0;
}

void api_shares_free(struct api_shares *s)
{
    struct share *share;
    size_t at = 0;

    if (s == NULL) {
        return;
    }
    while ((share = map_next(&s->clients, &at)) != NULL) {
        loop_timer_stop(&share->due);
        kvs_free(share);
    }
    map_fini(&s->clients);
    kvs_free(s);
}
