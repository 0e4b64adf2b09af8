/* One sync, and what it ordered, carried out:
 *
 *     sync --> calls (send.c) --> caches have seen it --> done
 *                `--slow--> gives up its place; its key may go on without it (overlap.c)
 *
 * The run ends in one place, run_end, when no call and no wait is left. */
#include "base/alloc.h"
#include "base/assert.h"
#include "base/attr.h"
#include "base/view.h"
#include "kube/control/runner/control_int.h"
#include "kube/object/custom/lifetime.h"

enum { MS_IN_NS = 1000000, BEHIND_MAX = 16 };

static bool run_asks(const struct control_run *r)
{
    const struct control_effect *e = r->effects;

    while (e != NULL && !control_is_question(e)) {
        e = e->next;
    }
    return e != NULL;
}

static bool run_is_behind(const struct control_run *r)
{
    return !list_empty(&r->behind_node);
}

static void run_sync_key(struct control_run *r)
{
    struct control_key *k = r->key;

    if (!control_overlap_is_seen(r)) {
        control_answers_free(k->answers); /* they would bring the key back at once */
        k->answers = NULL;
        return;
    }
    r->sync.refusal = k->refusal != NULL ? view_str(k->refusal) : view_make(NULL, 0);
    r->sync.stuck_ms = k->is_stuck ? (r->begin_ns - k->stuck_ns) / MS_IN_NS : 0;
    r->sync.is_overlapping = !list_empty(&k->behind);
    r->sync.answer = k->answers;
    control_turns_begin(r);
    r->worker->controller->sync(&r->sync, k->text);
    r->has_looked = true;
    r->sync.answer = NULL;
    r->sync.refusal = view_make(NULL, 0);
    /* Answers are kept from sync to sync for as long as something is asked. */
    if (!run_asks(r)) {
        control_answers_free(k->answers);
        k->answers = NULL;
    }
}

void control_run_init(struct control_run *r,
                      struct control_worker *w,
                      struct kvs_view key,
                      uint64_t now_ns,
                      struct rng *rng)
{
    const struct clock *clock = w->control->options.clock; /* control_explain has none */
    uint64_t steady_ns = clock != NULL ? w->control->origin_ns + clock_ns(clock) : now_ns;
    yyjson_alc alc;

    r->worker = w;
    r->effects_end = &r->effects;
    r->said_end = &r->said;
    r->again_ms = UINT64_MAX;
    for (size_t i = 0; i < CONTROL_LANES; i++) {
        list_init(&r->lanes[i].ready);
    }
    list_init(&r->timed_node);
    list_init(&r->behind_node);
    list_init(&r->node);
    arena_init(&r->arena, 0);
    alc = kube_json_arena(&r->arena);
    r->sync = (struct control_sync){.control = w->control,
                                    .arena = &r->arena,
                                    .edit = {.doc = kube_json_new(&alc)},
                                    .now_ns = now_ns,
                                    .steady_ns = steady_ns,
                                    .epoch = kube_client_epoch(w->control->options.client),
                                    .rng = rng,
                                    .state = w->state,
                                    .config = w->controller->config,
                                    .inner = r};
    if (r->sync.edit.doc == NULL) {
        r->sync.edit.failed = true;
        return;
    }
    if (r->key != NULL) {
        run_sync_key(r);
    } else {
        r->sync.answer = r->answer;
        w->controller->sync(&r->sync, key);
    }
}

void control_run_fini(struct control_run *r)
{
    for (const struct control_effect *e = r->effects; e != NULL; e = e->next) {
        kube_resource_release(e->resource);
    }
    yyjson_mut_doc_free(r->sync.edit.doc);
    arena_fini(&r->arena);
}

/* --- the end ---------------------------------------------------------------------------------- */

/* From now; 0: never. What the sync asked for counts from when it looked. */
static uint64_t run_again_ns(const struct control_run *r)
{
    const struct control_worker *w = r->worker;
    uint64_t spent_ms = (clock_ns(w->control->options.clock) - r->begin_ns) / MS_IN_NS;
    uint64_t period_ms = r->key->text.len == 0 ? w->controller->period_ms : 0;
    uint64_t ms = r->has_more && !r->failed && list_empty(&r->key->behind) ? 0 : r->again_ms;

    if (ms != UINT64_MAX) {
        ms = ms > spent_ms ? ms - spent_ms : 1;
    }
    if (period_ms > 0 && period_ms < ms) {
        ms = period_ms;
    }
    return ms == UINT64_MAX ? 0 : ms * MS_IN_NS;
}

static void run_release_key(struct control_run *r)
{
    struct control_key *k = r->key;
    bool is_alone = r->has_looked && !r->sync.is_overlapping && list_empty(&k->behind);

    if (!k->is_stuck) {
        k->stuck_ns = r->begin_ns;
    }
    /* A question is no success yet: the write that follows may fail as before. */
    k->is_stuck = r->failed || !is_alone || (k->is_stuck && run_asks(r));
    if (is_alone && !r->has_refusal) {
        kvs_free(k->refusal);
        k->refusal = NULL;
    }
    control_queue_done(k, r->failed, run_again_ns(r));
    r->failed = false;
}

static void run_end(struct control_run *r)
{
    struct control_worker *w = r->worker;
    struct control *c = w->control;

    kvs_assert(r->n_calls == 0 && r->n_waits == 0 && list_empty(&r->node));
    if (r->resting) {
        kvs_assert(c->n_resting > 0);
        c->n_resting--;
    }
    w->n_slow_runs -= r->is_slow;
    if (run_is_behind(r)) {
        list_remove(&r->behind_node);
        c->n_behind--;
        control_queue_late(r->key, r->failed);
    } else {
        c->n_slow -= r->is_slow;
        w->n_slow -= r->is_slow && !run_asks(r);
        run_release_key(r);
    }
    loop_hook_mark(&c->hook); /* its place is free */
    control_run_fini(r);
    kvs_free(r);
    control_maybe_closed(c);
}

static void run_waited(struct kube_cache_wait *wait)
{
    struct control_effect *e = container_of(wait, struct control_effect, wait);
    struct control_run *r = e->run;

    kvs_assert(r->n_waits > 0);
    if (--r->n_waits == 0) {
        run_end(r);
    }
}

/* The next sync of this key has to see what this one wrote. */
static void run_rest(struct control_run *r)
{
    struct control *c = r->worker->control;
    struct kube_client *client = c->options.client;

    kvs_assert(r->n_waits == 0 && !r->resting);
    r->n_waits = 1; /* this function's */
    for (struct control_effect *e = r->effects; e != NULL; e = e->next) {
        struct kube_cache *cache =
            e->resource == NULL ? NULL : kube_client_cache(client, e->resource);

        if (cache != NULL && e->call.revision > cache->revision) {
            r->n_waits++;
            e->wait.cb = run_waited;
            kube_client_wait(client, cache, &e->wait, e->call.revision);
        }
    }
    if (--r->n_waits == 0) {
        run_end(r);
        return;
    }
    r->resting = !r->is_slow;
    c->n_resting += r->resting;
    loop_hook_mark(&c->hook);
}

void control_run_step(struct control_run *r)
{
    struct control *c = r->worker->control;

    control_send(r);
    if (r->n_calls == 0 && list_empty(&r->node)) {
        list_remove(&r->timed_node);
        run_rest(r);
    } else if (list_empty(&r->timed_node)) {
        r->check_ns = clock_ns(c->options.clock) + (uint64_t)CONTROL_SLOW_MS * MS_IN_NS;
        list_push_back(&c->timed, &r->timed_node);
        loop_hook_mark(&c->hook); /* sets the timer */
    }
}

void control_run_start(struct control_run *r)
{
    kvs_assert(r->key->state == CONTROL_KEY_BUSY && r->key->worker == r->worker);
    if (r->sync.edit.failed) {
        r->failed = true;
        control_tell_no_memory(r->key);
    } else if (r->has_looked) {
        control_overlap_divide(r);
        for (struct control_said *said = r->said; said != NULL; said = said->next) {
            control_events_post(r->worker->events, &said->event);
        }
        control_turns_assign(r);
        control_contest_hold(r);
        control_send_begin(r);
    }
    control_run_step(r);
}

/* --- slow runs -------------------------------------------------------------------------------- */

static bool run_may_stay_behind(const struct control_run *r)
{
    size_t n = 0;

    LIST_FOREACH(it, &r->key->behind)
    {
        n++;
    }
    return r->worker->controller->may_overlap && n < BEHIND_MAX && !run_asks(r);
}

static void run_become_slow(struct control_run *r)
{
    struct control_worker *w = r->worker;

    r->is_slow = true;
    w->n_slow_runs++;
    if (run_may_stay_behind(r)) {
        list_push_back(&r->key->behind, &r->behind_node);
        w->control->n_behind++;
        r->key->changed = true;
        run_release_key(r);
    } else {
        w->control->n_slow++;
        w->n_slow += !run_asks(r); /* A controller's own limit protects whom it asks. */
    }
}

void control_runs_check(struct control *c, uint64_t now_ns)
{
    while (!list_empty(&c->timed)) {
        struct control_run *r = list_entry(c->timed.next, struct control_run, timed_node);
        size_t n_calls = r->n_calls;

        if (r->check_ns > now_ns) {
            break;
        }
        list_remove(&r->timed_node);
        if (!r->is_slow) {
            run_become_slow(r);
        } else if (run_is_behind(r) && r->has_news) {
            control_queue_late(r->key, r->failed);
            r->failed = false;
        }
        r->has_news = false;
        control_send_slow(r);
        control_send(r);
        if (r->n_calls != n_calls || n_calls == 0) {
            control_run_step(r);
        }
    }
    control_send_starved(c);
}
