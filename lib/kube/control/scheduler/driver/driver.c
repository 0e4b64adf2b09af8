#include "kube/control/scheduler/driver/driver.h"

#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/metrics.h"
#include "base/view.h"
#include "kube/control/runner/control.h"
#include "kube/control/scheduler/driver/driver_int.h"

enum {
    /* Decisions and events of one turn of the loop: what else hangs on it has its turn, too. */
    DRIVER_DECISIONS_MAX = 256,
    DRIVER_EVENTS_MAX = 4096,
    DRIVER_AGAIN_MS = 1000, /* after memory was short */
};

const char *const sched_driver_resources[] = {
    "namespaces",
    "nodes",
    "services",
    "replicationcontrollers",
    "replicasets",
    "statefulsets",
    "poddisruptionbudgets",
    "csidrivers",
    "csinodes",
    "csistoragecapacities",
    "volumeattachments",
    "storageclasses",
    "persistentvolumes",
    "persistentvolumeclaims",
    "pods",
    NULL,
};

/* ---- what happens in the cluster ---- */

int driver_read(struct sched_driver *d, const struct kube_item *item, yyjson_mut_val **ret_object)
{
    /* It was stored, so it was once within the limits of a request. */
    const struct kube_json_limits limits = {SIZE_MAX, KUBE_JSON_DEPTH_MAX};
    yyjson_alc alc;
    yyjson_mut_doc *doc;
    int err;

    arena_reset(&d->arena);
    alc = kube_json_arena(&d->arena);
    err = kube_json_read(kube_item_json(item), &limits, &alc, &doc, NULL);
    if (err == 0) {
        *ret_object = yyjson_mut_doc_get_root(doc);
    }
    return err;
}

static int feed_apply(struct driver_feed *f, const struct kube_item *item, bool gone)
{
    struct sched_driver *d = f->driver;
    yyjson_mut_val *object = NULL;
    int err = gone ? 0 : driver_read(d, item, &object);

    kvs_assert(!d->consulting);
    if (err != 0) {
        return err;
    }
    return sched_apply(d->sched, f->kind, item->key, object, clock_ms(d->options.clock));
}

static void feed_readable(struct kube_cache_watch *w)
{
    loop_hook_mark(&container_of(w, struct driver_feed, watch)->driver->hook);
}

static bool feed_has(void *ctx, struct kvs_view key)
{
    return kube_cache_get(((struct driver_feed *)ctx)->cache, key) != NULL;
}

/* What the cache has that the mind does not know yet: everything at first; after a burst of events
 * that was longer than the cache's window, what was written meanwhile. From there on, what changes.
 */
static int feed_catch_up(struct driver_feed *f)
{
    struct sched_driver *d = f->driver;
    struct kube_keymap_at at = {0};
    struct kube_item *item;
    int err = 0;

    while (err == 0 && (item = kube_keymap_next(&f->cache->objects, &at, NULL)) != NULL) {
        err = item->revision > f->seen ? feed_apply(f, item, false) : 0;
    }
    if (err == 0 && f->seen > 0) {
        err = sched_retain(d->sched, f->kind, feed_has, f, clock_ms(d->options.clock));
    }
    f->seen = f->cache->revision;
    return err != 0 ? err : kube_cache_watch_open(f->cache, &f->watch, f->seen, feed_readable);
}

/* What has changed, up to `*budget` events. */
static int feed_follow(struct driver_feed *f, size_t *budget)
{
    const struct kube_event *event;

    while (*budget > 0 && (event = kube_cache_watch_next(f->cache, &f->watch)) != NULL) {
        int err;

        f->seen = event->revision;
        for (size_t i = 0; event->type == KUBE_EVENT_DELETED && i < f->driver->n_events; i++) {
            control_events_forget(f->driver->events[i], event->item->uid);
        }
        err = feed_apply(f, event->item, event->type == KUBE_EVENT_DELETED);
        if (err != 0) {
            return err;
        }
        --*budget;
    }
    if (!kube_cache_watch_expired(f->cache, &f->watch)) {
        return 0;
    }
    if (!f->cache->loaded) {
        f->watch.waiting = true; /* It is being listed: there is more to say when that has ended. */
        return 0;
    }
    kube_cache_watch_close(&f->watch);
    return feed_catch_up(f);
}

/* ---- a new start ---- */

static int feed_begin(struct driver_feed *f)
{
    f->seen = f->cache->revision;
    f->unread_at = (struct kube_keymap_at){0};
    f->unread = kube_cache_snapshot(f->cache);
    return f->unread == NULL ? KVS_E_NOMEM
                             : kube_cache_watch_open(f->cache, &f->watch, f->seen, feed_readable);
}

/* Applies up to `*budget` of the objects that feed_begin found. */
static int feed_read(struct driver_feed *f, size_t *budget)
{
    int err = 0;

    while (err == 0 && *budget > 0 && f->unread != NULL) {
        const struct kube_item *item = kube_keymap_next(&f->unread->objects, &f->unread_at, NULL);

        if (item == NULL) {
            kube_snapshot_unref(f->unread);
            f->unread = NULL;
        } else {
            err = feed_apply(f, item, false);
            --*budget;
        }
    }
    return err;
}

static void driver_forget(struct sched_driver *d)
{
    for (size_t i = 0; d->watching && i < SCHED_KIND_COUNT; i++) {
        kube_cache_watch_close(&d->feeds[i].watch);
        kube_snapshot_unref(d->feeds[i].unread);
        d->feeds[i].unread = NULL;
    }
    d->watching = false;
    d->consulting = false;
    buf_fini(&d->postponed);
    buf_init(&d->postponed);
    driver_cut_questions(d);
    sched_free(d->sched);
    d->sched = NULL;
}

static void driver_give_up(struct sched_driver *d, int err)
{
    log_warn(d->options.log, "restarting the scheduler", LOG_STR("why", kvs_strerror(err)));
    driver_forget(d);
    loop_timer_start(&d->timer, DRIVER_AGAIN_MS);
}

void driver_restart(struct sched_driver *d)
{
    driver_give_up(d, KVS_E_NOMEM);
}

static int driver_load(struct sched_driver *d)
{
    int err;

    /* A binding in flight would be unknown to the new scheduler, which would bind the pod again. */
    kvs_assert(d->n_calls == 0 && list_empty(&d->exchanges));
    kvs_assert(d->sched == NULL && !d->watching && !d->consulting);
    err = sched_new(&d->options.sched, &d->sched);
    for (size_t i = 0; err == 0 && i < SCHED_KIND_COUNT; i++) {
        list_init(&d->feeds[i].watch.node); /* closing is harmless from here on */
        d->feeds[i].seen = 0;
    }
    d->watching = err == 0;
    for (d->n_feeds = 0; err == 0 && d->n_feeds < SCHED_DEVICE_CLASS; d->n_feeds++) {
        err = feed_begin(&d->feeds[d->n_feeds]);
    }
    return err;
}

/* A large cluster takes many turns. In a single one, a slow machine would miss the renewal of the
 * leader's lease, and start again for ever. */
static int driver_read_on(struct sched_driver *d, bool *ret_has_more)
{
    size_t budget = DRIVER_EVENTS_MAX;
    int err = 0;

    for (size_t i = 0; err == 0 && i < d->n_feeds; i++) {
        err = feed_read(&d->feeds[i], &budget);
    }
    *ret_has_more = budget == 0;
    return err;
}

static void driver_seen(struct kube_cache_wait *w)
{
    struct sched_driver *d = container_of(w, struct sched_driver, seen);

    kvs_assert(d->waits);
    d->waits = false;
    loop_hook_mark(&d->hook);
}

/* Pods that are being bound must not be seen as waiting: what is under way ends first, and the
 * cache has to know of it. */
static bool driver_may_load(struct sched_driver *d)
{
    struct kube_cache *pods = d->feeds[SCHED_POD].cache;

    if (d->n_calls > 0 || d->waits) {
        return false;
    }
    if (pods->revision >= d->written) {
        return true;
    }
    d->waits = true;
    d->seen.cb = driver_seen;
    kube_client_wait(d->options.client, pods, &d->seen, d->written);
    return false;
}

/* ---- turns ---- */

static int tell_now(struct sched_driver *d, bool again, struct kvs_view pod, struct kvs_view uid)
{
    uint64_t now_ms = clock_ms(d->options.clock);

    kvs_assert(!d->consulting);
    return again ? sched_again(d->sched, pod, uid, now_ms)
                 : sched_unbind(d->sched, pod, uid, now_ms);
}

void driver_tell(struct sched_driver *d, bool again, struct kvs_view pod, struct kvs_view uid)
{
    if (d->consulting) {
        buf_append_u8(&d->postponed, again);
        buf_append_view(&d->postponed, pod);
        buf_append_u8(&d->postponed, 0);
        buf_append_view(&d->postponed, uid);
        buf_append_u8(&d->postponed, 0);
    } else if (d->sched != NULL && tell_now(d, again, pod, uid) != 0) {
        driver_restart(d);
    }
}

static int tell_postponed(struct sched_driver *d)
{
    int err = d->postponed.failed ? KVS_E_NOMEM : 0;

    for (size_t at = 0; err == 0 && at < d->postponed.len;) {
        const char *entry = (const char *)d->postponed.data + at;
        struct kvs_view pod = view_str(entry + 1);
        struct kvs_view uid = view_str(entry + pod.len + 2);

        err = tell_now(d, *entry != 0, pod, uid);
        at += pod.len + uid.len + 3;
    }
    buf_clear(&d->postponed);
    return err;
}

static int driver_follow(struct sched_driver *d)
{
    size_t budget = DRIVER_EVENTS_MAX;
    int err = tell_postponed(d);

    for (size_t i = 0; err == 0 && i < d->n_feeds; i++) {
        err = feed_follow(&d->feeds[i], &budget);
    }
    if (err == 0 && d->n_feeds < d->n_kinds && sched_devices_are_wanted(d->sched)) {
        err = driver_demand_devices(d);
        while (err == 0 && !d->waits_for_devices && d->n_feeds < d->n_kinds) {
            err = feed_catch_up(&d->feeds[d->n_feeds++]);
        }
    }
    sched_set_wall_time(d->sched,
                        (int64_t)(d->options.clock->wall_ns(d->options.clock->ctx) / 1000000000));
    if (budget == 0) {
        loop_hook_mark(&d->hook);
    }
    return err;
}

static int driver_decide(struct sched_driver *d)
{
    uint64_t now_ms = clock_ms(d->options.clock);
    bool decided = true;
    int err = 0;

    for (size_t i = 0; err == 0 && decided && d->n_calls < DRIVER_CALLS_MAX; i++) {
        bool consulted = d->consulting;
        struct sched_decision decision;

        if (i == DRIVER_DECISIONS_MAX) {
            loop_hook_mark(&d->hook);
            return 0;
        }
        if (!consulted) {
            d->timing.attempt_ns = clock_ns(d->options.clock);
        }
        err = sched_next(d->sched, now_ms, &decision, &decided);
        if (err == 0 && decided) {
            d->consulting = decision.outcome == SCHED_ASK;
            driver_time_decision(d, &decision);
            driver_carry_out(d, &decision);
        }
        if (d->sched == NULL) {
            return 0; /* It had to be given up, and begins again. */
        }
        if (consulted && !d->consulting) {
            loop_hook_mark(&d->hook); /* First what has happened meanwhile. */
            return err;
        }
    }
    return err;
}

static void driver_set_timer(struct sched_driver *d)
{
    uint64_t now_ms = clock_ms(d->options.clock);
    uint64_t due_ms = sched_due_ms(d->sched);

    /* Pods that can be tried now wait for calls to end, and are looked at then. */
    if (due_ms > now_ms && due_ms != UINT64_MAX) {
        loop_timer_start(&d->timer, due_ms - now_ms);
    }
}

static void driver_turn(struct loop_hook *h)
{
    struct sched_driver *d = container_of(h, struct sched_driver, hook);
    bool has_unread = false;
    int err = 0;

    if (d->closing) {
        return;
    }
    if (d->sched == NULL) {
        if (!driver_may_load(d)) {
            return;
        }
        err = driver_load(d);
    }
    err = err != 0 ? err : driver_read_on(d, &has_unread);
    if (err == 0 && has_unread) {
        loop_hook_mark(&d->hook);
        return;
    }
    err = err != 0 || d->consulting ? err : driver_follow(d);
    err = err != 0 ? err : driver_decide(d);
    if (err != 0) {
        driver_give_up(d, err);
        return;
    }
    if (d->sched != NULL) {
        driver_set_timer(d);
    }
}

static void driver_timer(struct loop_timer *t)
{
    loop_hook_mark(&container_of(t, struct sched_driver, timer)->hook);
}

/* ---- figures ---- */

struct sched *sched_driver_sched(struct sched_driver *d)
{
    return d->sched;
}

void sched_driver_metrics(const struct sched_driver *d, struct buf *to)
{
    static const char attempts[] = "scheduler_schedule_attempts_total";
    static const char pending[] = "scheduler_pending_pods";
    static const char calls[] = "scheduler_async_api_call_execution_total";
    struct sched_waiting waiting = {0};

    metrics_head(to, attempts, "counter",
                 "[STABLE] Number of attempts to schedule pods, by the result.");
    metrics_u64(to, attempts, "result=\"scheduled\"", d->n_scheduled);
    metrics_u64(to, attempts, "result=\"unschedulable\"", d->n_unschedulable);
    metrics_u64(to, attempts, "result=\"error\"", d->n_refused);
    metrics_head(to, calls, "counter", "[ALPHA] Number of API calls, by type and result.");
    metrics_u64(to, calls, "call_type=\"pod_status_patch\",result=\"error\"", d->n_untold);
    if (d->sched != NULL) {
        sched_count_waiting(d->sched, &waiting);
    }
    metrics_head(to, pending, "gauge", "[STABLE] Number of pending pods, by the queue type.");
    metrics_u64(to, pending, "queue=\"active\"", waiting.active);
    metrics_u64(to, pending, "queue=\"backoff\"", waiting.backoff);
    metrics_u64(to, pending, "queue=\"unschedulable\"", waiting.unschedulable);
    metrics_u64(to, pending, "queue=\"gated\"", waiting.gated);
    driver_timing_write(&d->timing, to);
}

/* ---- life ---- */

/* Closes the recorders of events, one after the other, and then frees all. */
static void driver_free(void *ctx)
{
    struct sched_driver *d = ctx;
    void (*cb)(void *ctx) = d->close_cb;
    void *close_ctx = d->close_ctx;

    kvs_assert(d->n_calls == 0 && d->sched == NULL && list_empty(&d->exchanges));
    if (d->n_events > 0) {
        control_events_close(d->events[--d->n_events], driver_free, d);
        return;
    }
    driver_timing_fini(&d->timing);
    arena_fini(&d->arena);
    buf_fini(&d->postponed);
    kvs_free(d->events);
    kvs_free(d);
    if (cb != NULL) {
        cb(close_ctx);
    }
}

/* Each profile reports under its own name. */
static int driver_open_events(struct sched_driver *d)
{
    const struct sched_config *config = d->options.sched.config;
    struct control_events_options events = {.loop = d->options.loop,
                                            .client = d->options.client,
                                            .clock = d->options.clock,
                                            .log = d->options.log,
                                            .host = d->options.host,
                                            .is_new_style = true};

    d->events = kvs_calloc(config->n_profiles, sizeof(struct control_events *));
    for (; d->events != NULL && d->n_events < config->n_profiles; d->n_events++) {
        events.component = config->profiles[d->n_events].name;
        if (control_events_open(&events, &d->events[d->n_events]) != 0) {
            return KVS_E_NOMEM;
        }
    }
    return d->events == NULL ? KVS_E_NOMEM : 0;
}

int sched_driver_open(const struct sched_driver_options *options, struct sched_driver **ret_driver)
{
    struct sched_driver *d = kvs_calloc(1, sizeof *d);

    if (d == NULL) {
        return KVS_E_NOMEM;
    }
    d->options = *options;
    d->n_kinds = kube_gates_is_on(options->sched.gates, KUBE_GATE_DRADeviceTaintRules)
                     ? SCHED_KIND_COUNT
                     : SCHED_DEVICE_RULE;
    arena_init(&d->arena, 0);
    buf_init(&d->postponed);
    list_init(&d->exchanges);
    list_init(&d->backlog);
    if (driver_open_events(d) != 0) {
        driver_free(d);
        return KVS_E_NOMEM;
    }
    for (int i = 0; i < SCHED_KIND_COUNT; i++) {
        struct driver_feed *f = &d->feeds[i];

        f->driver = d;
        f->kind = (enum sched_kind)i;
        f->cache = kube_client_cache(options->client,
                                     control_resource(sched_kind_resource((enum sched_kind)i)));
        kvs_assert(f->cache != NULL || i >= SCHED_DEVICE_CLASS); /* The client has to follow it. */
    }
    loop_hook_init(options->loop, &d->hook, LOOP_PHASE_WORK, driver_turn);
    loop_timer_init(options->loop, &d->timer, driver_timer);
    loop_timer_init(options->loop, &d->backlog_timer, driver_backlog_send);
    loop_hook_mark(&d->hook);
    *ret_driver = d;
    return 0;
}

/* Closing counts as a call, so that this is the last one or comes before it. */
static void driver_closed(struct loop_task *t)
{
    driver_call_ended(container_of(t, struct sched_driver, closed));
}

void driver_call_ended(struct sched_driver *d)
{
    kvs_assert(d->n_calls > 0);
    d->n_calls--;
    if (!d->closing) {
        loop_hook_mark(&d->hook);
    } else if (d->n_calls == 0) {
        driver_free(d);
    }
}

void sched_driver_close(struct sched_driver *d, void (*cb)(void *ctx), void *ctx)
{
    kvs_assert(!d->closing);
    d->closing = true;
    d->close_cb = cb;
    d->close_ctx = ctx;
    driver_forget(d);
    if (d->waits) {
        kube_cache_wait_cancel(&d->seen);
    }
    if (d->waits_for_devices) {
        kube_cache_wait_cancel(&d->devices_loaded);
    }
    driver_backlog_send(&d->backlog_timer);
    loop_timer_stop(&d->timer);
    loop_hook_fini(&d->hook);
    d->n_calls++;
    loop_task_init(&d->closed, driver_closed);
    loop_task_post(d->options.loop, &d->closed);
}
