/* Measures each client's time on the event loop, and turns it into pauses and bans. */
#include "base/attr.h"
#include "kube/api/api_share_int.h"

enum {
    NS_PER_MS = 1000000,
    PIECE_NS = NS_PER_MS,     /* of CPU: shorter pieces of work are not counted */
    SLICE_NS = 5 * NS_PER_MS, /* of counted work, after which a client pauses ... */
    PAUSE_FACTOR = 3,         /* ... for this many times as long */
    TURN_NS = 3 * NS_PER_MS,  /* as PIECE_NS, for work that runs once a turn */
    /* A client that uses more than STALL_NS of one loop turn is banned for BAN_FACTOR times the
     * excess. Other clients then wait for it less than 1 % of the time. */
    STALL_NS = 80 * NS_PER_MS,
    BAN_FACTOR = 200,
    BAN_MAX_MS = 60000,
};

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
        w->cpu_ns = loop_thread_cpu_ns(); /* a client is not to blame for a busy machine */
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

/* One millisecond longer than the wait of new requests, since one of those may renew a lease. */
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

static bool pacer_is_metered(void *call)
{
    const struct api_call *c = call;

    return !c->is_exempt &&
           shares_have_company(c->api->shares, c->client, loop_now_ms(c->api->loop));
}

static void pacer_charge(void *call, uint64_t cpu_ns)
{
    const struct api_call *c = call;
    struct share *s = cpu_ns < PIECE_NS ? NULL : share_get(c->api->shares, c->client);

    if (s != NULL) {
        share_spend(s, cpu_ns, !client_is_system(c));
    }
}

const struct kube_pacer shares_pacer = {pacer_start,  pacer_stop,       pacer_pause_ms,
                                        pacer_submit, pacer_is_metered, pacer_charge};

void api_share_pace(struct api_call *c, struct kube_request *q)
{
    q->pacer = &c->api->shares->pacer;
    q->pacer_ctx = c;
}
