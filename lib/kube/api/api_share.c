#include "kube/api/api_share.h"

#include <string.h>
#include <time.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/checksum.h"
#include "base/map.h"
#include "base/view.h"
#include "kube/api/api_workers.h"

enum {
    NS_PER_MS = 1000000,
    UNDER_WAY_BYTES = 2 << 20, /* of a client's large requests; one may always run */
    PIECE_NS = NS_PER_MS,      /* of CPU: shorter pieces of work are not counted */
    SLICE_NS = 5 * NS_PER_MS,  /* of counted work, after which a client pauses ... */
    PAUSE_FACTOR = 3,          /* ... for so many times as long */
    TURN_NS = 3 * NS_PER_MS,   /* as PIECE_NS, for work that runs once a turn */
    /* What a client takes of one turn of the loop beyond STALL_NS, it pays for with a ban that is
     * so many times as long: others then wait for it less than 1 % of the time. */
    STALL_NS = 80 * NS_PER_MS,
    BAN_FACTOR = 200,
    BAN_MAX_MS = 60000,
    COMPANY_MS = 1000, /* for so long after its last request, a client counts as active */
    /* Small requests under way of a client that was paused in the last COMPANY_MS. They keep their
     * seats of priority and fairness during a pause, and must leave some to the others. */
    SMALL_MAX = 8,
    WAITING_MAX = 1000,
    WAIT_MAX_MS = 15000,
};

/* Who is using the thread, and since when. */
struct stopwatch {
    unsigned depth;
    bool is_on;
    bool may_ban;
    uint64_t id;
    uint64_t lap_ns;
    uint64_t read_ns; /* when the CPU clock was last read */
    uint64_t cpu_ns;  /* what it showed */
};

struct api_shares {
    struct loop *loop;
    struct kube_pacer pacer;
    struct api_workers workers;
    struct stopwatch watch;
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
    unsigned n_small;
    uint64_t spent_ns; /* since the last pause */
    uint64_t turn_ms;  /* the turn of the loop in which it last worked ... */
    uint64_t turn_ns;  /* ... and for how long */
    uint64_t paused_until_ms;
    uint64_t banned_until_ms;
    uint64_t kept_until_ms;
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
    bool is_small; /* counts in n_small */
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

/* Nodes and the control plane are never banned: tenants can make them work on large objects, and
 * they have leases to renew. */
static bool client_is_system(const struct api_call *c)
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

static bool shares_have_company(const struct api_shares *all, uint64_t id, uint64_t now_ms)
{
    uint64_t other_ms = id == all->last_id ? all->other_ms : all->last_ms;

    return other_ms != 0 && now_ms - other_ms < COMPANY_MS;
}

bool api_share_charge(struct api_call *c)
{
    uint64_t id = client_id(c);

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

/* --- turns ------------------------------------------------------------------------------------ */

static uint64_t share_pause_ms(const struct share *s)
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
    t->share->n_small += t->is_small;
    if (rpc_call_is_over_budget(t->call->call)) {
        api_limit_refuse(t->call);
    } else if (!call_is_banned(t->call)) {
        t->go(t->call);
    }
}

/* Small requests may pass large ones. */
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
static struct share *share_get(struct api_shares *all, uint64_t id)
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

/* The share of a request that has begun and is not counted may be gone. */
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

/* --- time ------------------------------------------------------------------------------------- */

/* Not the time of day: a client is not to blame for a busy machine. */
static uint64_t thread_cpu_ns(void)
{
    struct timespec now = {0};

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

static uint64_t stall_ms(uint64_t used_ns)
{
    return used_ns > STALL_NS ? (used_ns - STALL_NS) / NS_PER_MS : 0;
}

static uint64_t later_ms(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static void share_spend(struct share *s, uint64_t used_ns, bool may_ban)
{
    uint64_t now_ms = clock_ms(loop_clock(s->loop));
    uint64_t before_ns = s->turn_ms == loop_now_ms(s->loop) ? s->turn_ns : 0;
    uint64_t ban_ms = BAN_FACTOR * (stall_ms(before_ns + used_ns) - stall_ms(before_ns));

    s->turn_ms = loop_now_ms(s->loop);
    s->turn_ns = before_ns + used_ns;
    if (may_ban && ban_ms > 0) {
        ban_ms += later_ms(s->banned_until_ms, now_ms) - now_ms;
        s->banned_until_ms = now_ms + (ban_ms < BAN_MAX_MS ? ban_ms : BAN_MAX_MS);
    }
    s->spent_ns += used_ns;
    if (s->spent_ns >= SLICE_NS) {
        s->paused_until_ms =
            later_ms(s->paused_until_ms, now_ms) + PAUSE_FACTOR * s->spent_ns / NS_PER_MS;
        s->spent_ns = 0;
    }
    s->kept_until_ms = later_ms(s->banned_until_ms, now_ms + COMPANY_MS);
    share_wake(s);
}

/* Returns the CPU time since the last call. The CPU clock costs a system call, so it is read at
 * most once in PIECE_NS: the result is 0 in between, and may include that much earlier work. */
static uint64_t watch_read(struct stopwatch *w, uint64_t now_ns)
{
    uint64_t before_ns = w->cpu_ns;

    if (now_ns - w->read_ns >= PIECE_NS) {
        w->read_ns = now_ns;
        w->cpu_ns = thread_cpu_ns();
    }
    return w->cpu_ns - before_ns;
}

/* Charges the time since the last lap, once that is long enough to count. */
static void shares_lap(struct api_shares *all)
{
    struct stopwatch *w = &all->watch;
    uint64_t now_ns = w->is_on ? clock_ns(loop_clock(all->loop)) : w->lap_ns;
    uint64_t wall_ns = now_ns - w->lap_ns;
    uint64_t cpu_ns;
    struct share *s;

    if (wall_ns < PIECE_NS) {
        return;
    }
    cpu_ns = watch_read(w, now_ns);
    w->lap_ns = now_ns;
    s = cpu_ns < PIECE_NS ? NULL : share_get(all, w->id);
    if (s != NULL) {
        share_spend(s, cpu_ns < wall_ns ? cpu_ns : wall_ns, w->may_ban);
    }
}

struct api_shares *api_share_start(const struct api_call *c)
{
    struct api_shares *all = c->api->shares;
    struct stopwatch *w = &all->watch;

    if (w->depth++ == 0 && !c->is_exempt &&
        shares_have_company(all, c->client, loop_now_ms(all->loop))) {
        w->is_on = true;
        w->id = c->client;
        w->may_ban = !client_is_system(c);
        w->lap_ns = clock_ns(loop_clock(all->loop));
        (void)watch_read(w, w->lap_ns);
    }
    return all;
}

void api_share_stop(struct api_shares *all)
{
    if (--all->watch.depth == 0) {
        shares_lap(all);
        all->watch.is_on = false;
    }
}

void api_share_stop_turn(struct api_shares *all)
{
    struct stopwatch *w = &all->watch;

    if (w->depth == 1 && w->is_on && clock_ns(loop_clock(all->loop)) - w->lap_ns < TURN_NS) {
        w->is_on = false;
    }
    api_share_stop(all);
}

/* A millisecond longer than new requests wait, which may be the renewal of a lease. */
uint64_t api_share_pause_ms(const struct api_call *c)
{
    const struct share *s;
    uint64_t pause_ms;

    shares_lap(c->api->shares);
    s = c->is_exempt ? NULL : map_get(&c->api->shares->clients, c->client);
    pause_ms = s == NULL ? 0 : share_pause_ms(s);
    return pause_ms == 0 ? 0 : pause_ms + 1;
}

void api_share_submit(const struct api_call *c, struct kube_job *job)
{
    api_workers_submit(&c->api->shares->workers, c->client, job);
}

/* --- for the registry ------------------------------------------------------------------------- */

static void pacer_start(void *call)
{
    (void)api_share_start(call);
}

static void pacer_stop(struct kube_pacer *p)
{
    api_share_stop(container_of(p, struct api_shares, pacer));
}

static uint64_t pacer_pause_ms(void *call)
{
    return api_share_pause_ms(call);
}

static void pacer_submit(void *call, struct kube_job *job)
{
    api_share_submit(call, job);
}

void api_share_pace(struct api_call *c, struct kube_request *q)
{
    q->pacer = &c->api->shares->pacer;
    q->pacer_ctx = c;
}

/* --- life ------------------------------------------------------------------------------------- */

int api_shares_new(struct loop *loop, struct api_shares **ret_shares)
{
    struct api_shares *all = kvs_calloc(1, sizeof *all);

    if (all == NULL) {
        return KVS_E_NOMEM;
    }
    all->loop = loop;
    all->pacer = (struct kube_pacer){pacer_start, pacer_stop, pacer_pause_ms, pacer_submit};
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
