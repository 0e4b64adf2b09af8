/* Controllers at work: their watches fill queues, one hook per loop turn takes keys out in turn. */
#include "kube/control/runner/control.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/storage/client/client_as.h"
#include "kube/control/runner/control_int.h"

enum {
    SYNCS_MAX = 64,
    CALLS_MAX = 256,
    SYNCS_PER_TURN = 32, /* answers and watches come first */
    TURN_MS = 50,        /* no further object is listed or synced in a turn after this time */
    RESTING_MAX = 4096,
    SLOW_RUNS_MAX = 1024, /* of one controller */
    NS_PER_MS = 1000000,
    SLEEP_MAX_MS = 3600000,
    STALE_RETRY_MS = 1000,
    LOADING_RETRY_MS = 50,
};

/* --- turns ------------------------------------------------------------------------------------ */

void control_run_key(struct control_worker *w, struct control_key *k)
{
    struct control *c = w->control;
    struct control_run *r = kvs_calloc(1, sizeof *r);

    if (r == NULL) {
        control_tell_no_memory(k);
        control_queue_done(k, true, 0);
        return;
    }
    r->key = k;
    r->begin_ns = clock_ns(c->options.clock);
    control_run_init(r, w, k->text, c->options.clock->wall_ns(c->options.clock->ctx), &c->rng);
    control_queue_rest(k, clock_ns(c->options.clock) - r->begin_ns);
    control_run_start(r);
}

static uint64_t control_due_ns(const struct control *c)
{
    uint64_t key_ns = c->later.count == 0 ? UINT64_MAX : c->later.keys[0]->due_ns;
    uint64_t run_ns = list_empty(&c->timed)
                          ? UINT64_MAX
                          : list_entry(c->timed.next, struct control_run, timed_node)->check_ns;

    return key_ns < run_ns ? key_ns : run_ns;
}

static void control_sleep(struct control *c)
{
    uint64_t due_ns = control_due_ns(c);
    uint64_t now_ns = clock_ns(c->options.clock);
    uint64_t after_ms = SLEEP_MAX_MS;
    bool stale = false;

    for (size_t i = 0; i < c->n_workers; i++) {
        stale = stale || c->workers[i].stale;
    }
    if (due_ns != UINT64_MAX) {
        after_ms = due_ns <= now_ns ? 1 : (due_ns - now_ns) / NS_PER_MS + 1;
    }
    if ((stale || c->has_deleted) && after_ms > STALE_RETRY_MS) {
        after_ms = STALE_RETRY_MS;
    }
    loop_timer_start(&c->timer, after_ms < SLEEP_MAX_MS ? after_ms : SLEEP_MAX_MS);
}

/* Syncs that only wait for the caches to show what they wrote cost nothing but memory: others go on
 * meanwhile, else a thousand small ones would take as long as their round trips one after another.
 */
static bool control_has_room(const struct control *c)
{
    size_t resting = c->n_resting < RESTING_MAX ? c->n_resting : RESTING_MAX;

    kvs_assert(c->n_resting + c->n_slow <= c->n_busy);
    return c->n_busy - c->n_slow - resting < c->options.syncs_max;
}

/* After a gap in its watch a cache is listed anew, in several turns: who looked at it meanwhile
 * would create again what exists. */
static bool control_sees_all(const struct control *c)
{
    for (size_t i = 0; i < c->n_workers; i++) {
        for (size_t f = 0; f < c->workers[i].n_follows; f++) {
            if (!c->workers[i].follows[f].cache->loaded) {
                return false;
            }
        }
    }
    return true;
}

static bool worker_can_run(const struct control_worker *w)
{
    for (size_t i = 0; i < w->n_follows; i++) {
        if (w->follows[i].is_needed && w->follows[i].cache->unserved) {
            return false;
        }
    }
    return w->n_slow_runs < SLOW_RUNS_MAX;
}

static void control_turn(struct loop_hook *h)
{
    struct control *c = container_of(h, struct control, hook);
    uint64_t until_ns = clock_ns(c->options.clock) + (uint64_t)TURN_MS * NS_PER_MS;
    size_t idle = 0;

    if (!c->started || c->closing) {
        return;
    }
    if (!control_sees_all(c)) {
        loop_timer_start(&c->timer, LOADING_RETRY_MS);
        return;
    }
    if (!control_list_stale(c, until_ns)) {
        loop_hook_mark(&c->hook);
        return;
    }
    if (!control_follow_customs(c)) {
        loop_timer_start(&c->timer, STALE_RETRY_MS);
        return;
    }
    for (size_t n = 0; n < SYNCS_PER_TURN && control_has_room(c);) {
        struct control_worker *w = &c->workers[c->next];
        struct control_key *k = worker_can_run(w) ? control_queue_take(w) : NULL;

        c->next = (c->next + 1) % c->n_workers;
        if (k != NULL) {
            control_run_key(w, k);
            idle = 0;
            n = clock_ns(c->options.clock) < until_ns ? n + 1 : SYNCS_PER_TURN;
        } else if (++idle == c->n_workers) {
            break;
        }
    }
    /* When nobody had a key in a whole round, the others wait for their controllers' limits. */
    if (idle < c->n_workers && c->n_ready > 0 && control_has_room(c)) {
        loop_hook_mark(&c->hook);
    }
    control_sleep(c);
}

uint64_t control_tick(struct control *c)
{
    if (!c->closing) {
        control_runs_check(c, clock_ns(c->options.clock));
    }
    control_queue_due(c, clock_ns(c->options.clock));
    loop_hook_mark(&c->hook);
    return control_due_ns(c);
}

static void control_timer(struct loop_timer *t)
{
    (void)control_tick(container_of(t, struct control, timer));
}

bool control_is_idle(const struct control *c)
{
    size_t events = 0;

    for (size_t i = 0; i < c->n_workers; i++) {
        events += control_events_pending(c->workers[i].events);
    }
    return c->started && !c->is_listing && c->n_ready == 0 && c->n_busy == 0 && c->n_behind == 0 &&
           events == 0;
}

/* --- life ------------------------------------------------------------------------------------- */

static void control_free(struct control *c)
{
    for (size_t i = 0; i < c->n_workers; i++) {
        struct control_worker *w = &c->workers[i];

        control_list_free(w);
        control_queue_free(w);
        if (w->state != NULL && w->controller->state_fini != NULL) {
            w->controller->state_fini(w->state);
        }
        kvs_free(w->state);
        kvs_free(w->follows);
        kvs_free(w->native_waits);
    }
    control_contests_expire(c, UINT64_MAX);
    kvs_free(c->later.keys);
    kvs_free(c->workers);
    kvs_free(c);
}

static size_t worker_count_follows(struct control *c, const struct control_watch *watches)
{
    size_t n = 0;

    for (const struct control_watch *w = watches; w->resource != NULL; w++) {
        if (strcmp(w->resource, "*") != 0) {
            n++;
            continue;
        }
        for (size_t i = 0; i < kube_resource_count(); i++) {
            n += kube_client_cache(c->options.client, kube_resource_at(i)) != NULL;
        }
    }
    return n;
}

/* Versions of one resource share a cache: the first that has it stands for all. */
static void worker_follow(struct control_worker *w,
                          struct kube_cache *cache,
                          control_map_fn *map,
                          bool is_needed)
{
    for (size_t i = 0; i < w->n_follows; i++) {
        if (w->follows[i].cache == cache && w->follows[i].map == map) {
            return;
        }
    }
    w->follows[w->n_follows++] =
        (struct control_follow){.worker = w, .cache = cache, .map = map, .is_needed = is_needed};
}

static int worker_open_follows(struct control_worker *w)
{
    struct control *c = w->control;

    w->follows =
        kvs_calloc(worker_count_follows(c, w->controller->watches) + 1, sizeof *w->follows);
    if (w->follows == NULL) {
        return KVS_E_NOMEM;
    }
    for (const struct control_watch *watch = w->controller->watches; watch->resource != NULL;
         watch++) {
        if (strcmp(watch->resource, "*") != 0) {
            struct kube_cache *cache = control_cache(c, watch->resource);

            if (cache != NULL) {
                worker_follow(w, cache, watch->map, true);
            } else if (watch == w->controller->watches) {
                w->stale = false; /* Its main resource is gated off, so it never gets a key. */
                break;
            }
            continue;
        }
        for (size_t i = 0; i < kube_resource_count(); i++) {
            struct kube_cache *cache = kube_client_cache(c->options.client, kube_resource_at(i));

            if (cache != NULL) {
                worker_follow(w, cache, watch->map, false);
            }
        }
    }
    return 0;
}

int control_worker_init(struct control_worker *w,
                        struct control *c,
                        const struct controller *controller)
{
    struct kube_client *client = kube_client_as(c->options.client, controller->name);
    const struct control_events_options events = {.loop = c->options.loop,
                                                  .client = client,
                                                  .clock = c->options.clock,
                                                  .log = c->options.log,
                                                  .component = controller->name,
                                                  .host = c->options.host};

    w->control = c;
    w->controller = controller;
    w->client = client;
    w->stale = true;
    kube_keymap_init(&w->keys);
    list_init(&w->ready);
    list_init(&w->backlog);
    list_init(&w->customs);
    buf_init(&w->deferred);
    if (controller->state_size > 0) {
        w->state = kvs_calloc(1, controller->state_size);
        if (w->state == NULL) {
            return KVS_E_NOMEM;
        }
    }
    return client == NULL || worker_open_follows(w) != 0 ? KVS_E_NOMEM
                                                         : control_events_open(&events, &w->events);
}

static void control_start(void *ctx)
{
    struct control *c = ctx;

    c->started = true;
    if (c->closing) {
        control_maybe_closed(c);
        return;
    }
    loop_hook_mark(&c->hook);
}

static void control_start_task(struct loop_task *t)
{
    control_start(container_of(t, struct control, start_task));
}

int control_open(const struct control_options *options,
                 const struct controller *const *controllers,
                 struct control **ret_control)
{
    struct control *c = kvs_calloc(1, sizeof *c);
    size_t n = 0;
    int err = 0;

    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    while (controllers[n] != NULL) {
        n++;
    }
    kvs_assert(n > 0);
    c->options = *options;
    c->options.syncs_max = options->syncs_max == 0 ? SYNCS_MAX : options->syncs_max;
    c->options.calls_max = options->calls_max == 0 ? CALLS_MAX : options->calls_max;
    c->origin_ns = options->clock->wall_ns(options->clock->ctx) - clock_ns(options->clock);
    rng_init(&c->rng, options->seed);
    list_init(&c->starved);
    list_init(&c->timed);
    list_init(&c->hurries);
    c->workers = kvs_calloc(n, sizeof *c->workers);
    for (size_t i = 0; c->workers != NULL && err == 0 && i < n; i++) {
        c->n_workers++;
        err = control_worker_init(&c->workers[i], c, controllers[i]);
    }
    if (c->workers == NULL || err != 0) {
        for (size_t i = 0; i < c->n_workers; i++) {
            if (c->workers[i].events != NULL) {
                control_events_close(c->workers[i].events, NULL, NULL);
            }
        }
        control_free(c);
        return KVS_E_NOMEM;
    }
    loop_hook_init(options->loop, &c->hook, LOOP_PHASE_WORK, control_turn);
    loop_timer_init(options->loop, &c->timer, control_timer);
    loop_task_init(&c->start_task, control_start_task);
    if (kube_client_is_ready(options->client)) {
        loop_task_post(options->loop, &c->start_task);
    } else {
        kube_client_on_ready(options->client, control_start, c);
    }
    *ret_control = c;
    return 0;
}

/* --- closing ---------------------------------------------------------------------------------- */

static void control_events_closed(void *ctx)
{
    struct control *c = ctx;
    void (*cb)(void *ctx) = c->close_cb;
    void *close_ctx = c->close_ctx;

    kvs_assert(c->n_closing > 0);
    if (--c->n_closing > 0) {
        return;
    }
    control_free(c);
    if (cb != NULL) {
        cb(close_ctx);
    }
}

void control_maybe_closed(struct control *c)
{
    size_t n = c->n_workers;

    if (!c->closing || !c->started || c->n_busy > 0 || c->n_behind > 0 || c->n_closing > 0) {
        return;
    }
    kvs_assert(c->n_calls == 0 && c->n_resting == 0 && list_empty(&c->starved));
    loop_task_cancel(&c->closing_task); /* The start may have come first. */
    loop_hook_fini(&c->hook);
    loop_timer_stop(&c->timer);
    for (size_t i = 0; i < n; i++) {
        for (size_t j = 0; j < c->workers[i].n_follows; j++) {
            if (c->workers[i].follows[j].watch.readable != NULL) {
                kube_cache_watch_close(&c->workers[i].follows[j].watch);
            }
        }
        control_close_customs(&c->workers[i]);
    }
    control_keep_former(c, false);
    control_close_hurries(c, false);
    control_index_free(c, false);
    c->n_closing = n;
    for (size_t i = 0; i < n; i++) {
        control_events_close(c->workers[i].events, control_events_closed, c);
    }
}

static void control_close_task(struct loop_task *t)
{
    control_maybe_closed(container_of(t, struct control, closing_task));
}

void control_close(struct control *c, void (*cb)(void *ctx), void *ctx)
{
    kvs_assert(!c->closing);
    c->closing = true;
    c->close_cb = cb;
    c->close_ctx = ctx;
    loop_task_init(&c->closing_task, control_close_task);
    loop_task_post(c->options.loop, &c->closing_task);
}
