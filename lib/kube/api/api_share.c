#include "kube/api/api_share.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/checksum.h"
#include "base/map.h"
#include "base/view.h"
#include "kube/api/api_share_int.h"

enum {
    UNDER_WAY_BYTES = 2 << 20, /* of a client's large requests; one may always run */
    /* The limit on small requests in progress for a client that was paused in the last COMPANY_MS.
     * They keep their priority and fairness seats during a pause, and must leave some for
     * others. */
    SMALL_MAX = 8,
    QUERY_FACTOR = 16, /* a selector costs as much as a body this many times its size */
    WAITING_MAX = 1000,
    WAIT_MAX_MS = 15000,
};

struct api_turn {
    struct list node; /* empty: it runs */
    struct share *share;
    struct api_call *call;
    void (*go)(struct api_call *c);
    size_t bytes;
    bool is_small; /* counts in n_small */
};

/* --- clients ---------------------------------------------------------------------------------- */

static uint64_t client_id(const struct kube_api *api, struct kvs_view user)
{
    uint64_t seed = api->shares->seed;
    struct kvs_view namespace;
    struct kvs_view name;

    if (kube_user_service_account(user, &namespace, &name) &&
        !view_equal_str(namespace, "kube-system")) {
        return checksum64(namespace.data, namespace.len, seed + 1);
    }
    return checksum64(user.data, user.len, seed);
}

static bool call_is_exempt(const struct api_call *c)
{
    struct kvs_view path = rpc_call_path(c->call);

    return kube_user_in(&c->user, KUBE_GROUP_MASTERS) ||
           (view_equal_str(c->access.verb, "get") &&
            (view_equal_str(path, "/livez") || view_equal_str(path, "/readyz") ||
             view_equal_str(path, "/healthz")));
}

/* Nodes and the control plane are never banned: tenants can make them work on large objects, and
 * they have leases to renew. */
bool client_is_system(const struct api_call *c)
{
    static const char system[] = "system:";
    struct kvs_view user = c->user.name;
    struct kvs_view namespace;
    struct kvs_view name;

    if (kube_user_service_account(user, &namespace, &name)) {
        return view_equal_str(namespace, "kube-system");
    }
    return user.len >= sizeof system && memcmp(user.data, system, sizeof system - 1) == 0;
}

/* True if the call is complete. */
static bool call_is_banned(struct api_call *c)
{
    const struct share *s = c->is_exempt ? NULL : map_get(&c->api->shares->clients, c->client);
    uint64_t now_ms = loop_now_ms(c->api->loop);

    if (s == NULL || s->banned_until_ms <= now_ms) {
        return false;
    }
    api_limit_refuse_for(c, (unsigned)((s->banned_until_ms - now_ms + 999) / 1000));
    return true;
}

static void shares_note(struct api_shares *all, uint64_t id, uint64_t now_ms)
{
    if (id != all->last_id) {
        all->other_ms = all->last_ms;
        all->last_id = id;
    }
    all->last_ms = now_ms;
}

bool shares_have_company(const struct api_shares *all, uint64_t id, uint64_t now_ms)
{
    uint64_t other_ms = id == all->last_id ? all->other_ms : all->last_ms;

    return other_ms != 0 && now_ms - other_ms < COMPANY_MS;
}

bool api_share_charge(struct api_call *c)
{
    uint64_t id = client_id(c->api, c->user.name);

    c->client = id;
    c->is_exempt = call_is_exempt(c);
    shares_note(c->api->shares, id, loop_now_ms(c->api->loop));
    if (view_equal_str(c->user.name, KUBE_USER_ANONYMOUS)) {
        return true;
    }
    if (rpc_call_set_client(c->call, id, c->is_exempt) != 0) {
        api_fail(c);
        return false;
    }
    if (rpc_call_is_over_budget(c->call)) {
        api_limit_refuse(c);
        return false;
    }
    return !call_is_banned(c);
}

bool api_share_charge_certificate(struct api_call *c, const char *user)
{
    return rpc_call_set_client(c->call, client_id(c->api, view_str(user)), false) == 0 &&
           !rpc_call_is_over_budget(c->call);
}

/* --- turns ------------------------------------------------------------------------------------ */

uint64_t share_pause_ms(const struct share *s)
{
    uint64_t now_ms = clock_ms(loop_clock(s->loop));

    return s->paused_until_ms > now_ms ? s->paused_until_ms - now_ms : 0;
}

static bool share_has_room(const struct share *s, const struct api_turn *t)
{
    if (t->bytes == 0) {
        return !t->is_small || s->n_small < SMALL_MAX;
    }
    return s->under_way_bytes == 0 || s->under_way_bytes + t->bytes <= UNDER_WAY_BYTES;
}

void share_wake(struct share *s)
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

/* Unread responses may have piled up while the call waited. */
static void turn_begin(struct api_turn *t)
{
    t->share->under_way_bytes += t->bytes;
    t->share->n_small += t->is_small;
    if (rpc_call_is_over_budget(t->call->call)) {
        api_limit_refuse(t->call);
    } else if (!call_is_banned(t->call)) {
        t->go(t->call);
    }
}

/* Small requests may overtake large ones. */
static struct api_turn *share_next(struct share *s)
{
    bool is_first = true;

    LIST_FOREACH(it, &s->waiting)
    {
        struct api_turn *t = list_entry(it, struct api_turn, node);

        if ((t->bytes == 0 || is_first) && share_has_room(s, t)) {
            return t;
        }
        is_first = is_first && t->bytes == 0;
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
    } else if (s->kept_until_ms > loop_now_ms(s->loop)) {
        loop_timer_start(&s->due, s->kept_until_ms - loop_now_ms(s->loop));
    } else if (s->under_way_bytes == 0 && s->n_small == 0) {
        kvs_assert(s->n_waiting == 0);
        loop_timer_stop(&s->due);
        (void)map_remove(&s->all->clients, s->id);
        kvs_free(s);
    }
}

/* NULL if out of memory. */
struct share *share_get(struct api_shares *all, uint64_t id)
{
    struct share *s = map_get(&all->clients, id);

    if (s != NULL) {
        return s;
    }
    s = kvs_calloc(1, sizeof *s);
    if (s == NULL || map_put(&all->clients, id, s) != 0) {
        kvs_free(s);
        return NULL;
    }
    s->all = all;
    s->loop = all->loop;
    s->id = id;
    list_init(&s->waiting);
    loop_timer_init(all->loop, &s->due, share_is_due);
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
    BUF(key);

    if (cache == NULL) {
        return 0;
    }
    if (r->namespaced) {
        buf_append_view(&key, a->namespace);
        buf_append_u8(&key, '/');
    }
    buf_append_view(&key, a->name);
    item = key.failed ? NULL : kube_cache_get(cache, buf_view(&key));
    return item == NULL ? 0 : item->json.len;
}

/* 0: it is not counted. Long-running requests would never release their bytes. */
static size_t call_bytes(const struct api_call *c)
{
    size_t bytes = kube_access_is_long(&c->access)
                       ? 0
                       : rpc_call_request(c->call).len + stored_bytes(c) +
                             QUERY_FACTOR * rpc_http_query(c->call).len;

    return bytes < KUBE_LARGE_BYTES ? 0 : bytes;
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
    bool is_exempt = c->is_exempt;
    uint64_t id = c->client;
    size_t bytes = is_exempt ? 0 : call_bytes(c);
    struct share *s = map_get(&c->api->shares->clients, id);
    bool is_small = bytes == 0 && s != NULL &&
                    s->paused_until_ms + COMPANY_MS > loop_now_ms(s->loop) &&
                    !kube_access_is_long(&c->access) && !client_is_system(c);
    struct api_turn *t;

    if (is_exempt || (bytes == 0 && !is_small && (s == NULL || share_pause_ms(s) == 0))) {
        go(c);
        return;
    }
    s = share_get(c->api->shares, id);
    if (s != NULL && s->n_waiting >= WAITING_MAX) {
        api_limit_refuse(c);
        return;
    }
    t = s == NULL ? NULL : arena_alloc(c->arena, sizeof *t);
    if (t == NULL) {
        api_fail(c);
        return;
    }
    *t = (struct api_turn){.share = s, .call = c, .go = go, .bytes = bytes, .is_small = is_small};
    list_init(&t->node);
    c->turn = t;
    if (s->n_waiting == 0 && share_pause_ms(s) == 0 && share_has_room(s, t)) {
        turn_begin(t);
    } else {
        turn_wait(t);
    }
}

/* For a request that has begun and is not counted, the share may already be freed. */
void api_share_leave(struct api_call *c)
{
    struct api_turn *t = c->turn;

    c->turn = NULL;
    if (t != NULL && !list_empty(&t->node)) {
        turn_stop_waiting(t);
        share_wake(t->share);
    } else if (t != NULL && (t->bytes > 0 || t->is_small)) {
        t->share->n_small -= t->is_small;
        t->share->under_way_bytes -= t->bytes;
        share_wake(t->share);
    }
}

/* --- lifecycle -------------------------------------------------------------------------------- */

int api_shares_new(struct loop *loop, struct api_shares **ret_shares)
{
    struct api_shares *all = kvs_calloc(1, sizeof *all);

    if (all == NULL) {
        return KVS_E_NOMEM;
    }
    all->loop = loop;
    all->pacer = shares_pacer;
    api_workers_init(&all->workers, loop);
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
    api_workers_fini(&s->workers);
    map_fini(&s->clients);
    kvs_free(s);
}
