#include "base/alloc.h"
#include "base/error.h"
#include "kube/storage/history/history_int.h"

enum {
    FLUSH_MS = 2000,
    FLUSH_BYTES = 512 << 10,
    /* After a kill, the store must still have the revision of the last mark. */
    MARK_S = 120,
};

/* --- the job ---------------------------------------------------------------------------------- */

static void job_load(struct history_job *job)
{
    if (journal_load(&job->journal, job->ends, &job->error) &&
        (job->ends[JOURNAL_MAIN].at.revision > job->loads_at ||
         job->ends[JOURNAL_OWNED].at.revision > job->loads_at)) {
        job->was_ahead = journal_clear(&job->journal, &job->error);
        memset(job->ends, 0, sizeof job->ends);
    }
}

static void job_run(struct loop_work *w)
{
    struct history_job *job = container_of(w, struct history_job, work);

    job->error.code = 0;
    job->was_ahead = false;
    if (job->loads_at != 0) {
        job_load(job);
    } else {
        (void)journal_write(&job->journal, job->batches, job->now_s, &job->error);
    }
    if (job->query != NULL) {
        journal_find(&job->journal, &job->query->filter, job->now_s, &job->query->page);
    }
}

static void free_lanes(struct buf lanes[])
{
    buf_fini(&lanes[JOURNAL_MAIN]);
    buf_fini(&lanes[JOURNAL_OWNED]);
}

static void resume(struct kube_history *h)
{
    if (h->job.was_ahead) {
        log_warn(h->log, "the store's revision has gone back; the history begins anew");
    }
    free_lanes(h->queues);
    free_lanes(h->job.batches);
    for (enum journal_lane lane = 0; lane < JOURNAL_LANES; lane++) {
        const struct journal_end end = h->job.ends[lane];
        uint64_t whole = end.at.revision - (end.at.index != UINT32_MAX);

        h->ends[lane] = end;
        if (end.at.revision != 0 && whole < h->seen) {
            h->seen = whole;
            h->seen_s = end.time_s;
        }
    }
    h->is_loaded = true;
    history_mark(h);
    h->is_due = true;
}

static void job_done(struct loop_work *w)
{
    struct kube_history *h = container_of(w, struct kube_history, job.work);
    struct kube_history_query *q = h->job.query;
    bool has_failed = h->job.error.code != 0;

    if (has_failed && !h->is_failing) {
        log_warn(h->log, "cannot write the history; retrying", LOG_STR("error", h->job.error.msg));
    } else if (!has_failed && h->is_failing) {
        log_info(h->log, "the history is written again");
    }
    h->is_failing = has_failed;
    h->is_busy = false;
    if (h->job.loads_at != 0 && h->job.loads_at <= h->store_at && !has_failed) {
        resume(h);
    }
    loop_timer_start(&h->flush, FLUSH_MS);
    if (q != NULL) {
        q->error = has_failed ? h->job.error : q->error;
        history_answer(q);
    }
    history_advance(h);
}

/* The query that can be answered now, if any. It waits only for what is sure to come. */
static struct kube_history_query *next_query(struct kube_history *h)
{
    struct kube_history_query *q;

    if (h->is_answering || list_empty(&h->queries)) {
        return NULL;
    }
    q = list_entry(h->queries.next, struct kube_history_query, node);
    if (!h->is_loaded || history_bytes(h->job.batches) > 0 ||
        (h->seen < q->revision && h->seen < h->store_at)) {
        if (!h->is_failing && kube_registry_is_connected(h->registry)) {
            return NULL;
        }
        (void)error_set(&q->error, KVS_E_UNAVAILABLE, "it has not caught up with the store yet");
    }
    return q;
}

static void job_submit(struct kube_history *h, struct kube_history_query *q)
{
    struct history_job *job = &h->job;
    bool is_retry = history_bytes(job->batches) > 0;

    for (enum journal_lane lane = 0; !is_retry && lane < JOURNAL_LANES; lane++) {
        struct buf spare = job->batches[lane];

        job->batches[lane] = h->queues[lane];
        h->queues[lane] = spare;
    }
    job->query = q;
    job->now_s = history_now(h);
    job->loads_at = h->is_loaded ? 0 : h->store_at;
    h->is_due = false;
    h->is_busy = loop_work_submit(h->loop, &job->work) == 0;
    if (!h->is_busy) {
        loop_timer_start(&h->flush, FLUSH_MS);
    } else if (q != NULL) {
        list_remove(&q->node);
        h->is_answering = true;
    }
}

/* --- life ------------------------------------------------------------------------------------- */

static void finish(struct kube_history *h)
{
    void (*cb)(void *ctx) = h->close_cb;
    void *ctx = h->close_ctx;

    loop_timer_stop(&h->flush);
    loop_timer_stop(&h->catch_up.timer);
    free_lanes(h->queues);
    free_lanes(h->job.batches);
    journal_fini(&h->job.journal);
    kvs_free(h);
    cb(ctx);
}

void history_advance(struct kube_history *h)
{
    if (h->is_started && !h->is_busy) {
        struct kube_history_query *q = next_query(h);

        if (q != NULL || h->is_due || (history_bytes(h->queues) >= FLUSH_BYTES && !h->is_failing)) {
            job_submit(h, q);
        } else if (history_bytes(h->queues) > 0 && !h->flush.active) {
            loop_timer_start(&h->flush, FLUSH_MS);
        }
    }
    history_catch_up(h);
    if (h->close_cb != NULL && !h->is_busy && !h->live.is_reading && h->catch_up.watch == NULL) {
        finish(h);
    }
}

static void on_flush(struct loop_timer *t)
{
    struct kube_history *h = container_of(t, struct kube_history, flush);

    if (h->is_busy) {
        return;
    }
    h->is_due = !h->is_loaded || history_bytes(h->queues) + history_bytes(h->job.batches) > 0;
    if (history_bytes(h->job.batches) == 0) {
        free_lanes(h->job.batches); /* only a burst reuses its buffers */
    }
    if (!h->is_due) {
        free_lanes(h->queues);
    }
    history_advance(h);
}

static void on_tick(struct loop_timer *t)
{
    struct kube_history *h = container_of(t, struct kube_history, tick);

    history_mark(h);
    history_advance(h);
}

/* The journal may then tell to begin earlier. */
static void begin_here(struct kube_history *h)
{
    history_live_drop(h);
    h->seen = h->store_at;
    h->seen_s = history_now(h);
    h->is_loaded = false;
    h->is_due = true;
}

static void on_span(struct kube_tap *tap, const struct kube_tap_span *span)
{
    struct kube_history *h = container_of(tap, struct kube_history, tap);
    bool went_back = span->to < h->store_at;

    h->store_at = span->to;
    if (went_back) {
        begin_here(h);
    }
    history_live_take(h, span);
    history_advance(h);
}

int kube_history_open(const struct kube_history_options *options, struct kube_history **ret_history)
{
    struct kube_history *h = kvs_malloc(sizeof *h);

    if (h == NULL) {
        return KVS_E_NOMEM;
    }
    *h = (struct kube_history){
        .tap.cb = on_span,
        .registry = options->registry,
        .loop = kube_registry_loop(options->registry),
        .log = options->log,
        .prefix = view_str(kube_registry_prefix(options->registry)),
        .job.work = {job_run, job_done},
        .job.journal = {.dir = options->dir, .age_s = options->age_s, .bytes = options->bytes}};
    list_init(&h->queries);
    history_live_init(h);
    loop_timer_init(h->loop, &h->flush, on_flush);
    loop_timer_init(h->loop, &h->tick, on_tick);
    kube_registry_set_tap(h->registry, &h->tap);
    *ret_history = h;
    return 0;
}

void kube_history_start(struct kube_history *h)
{
    int64_t every_s = h->job.journal.age_s < MARK_S ? h->job.journal.age_s : MARK_S;

    h->is_started = true;
    loop_timer_start_repeat(&h->tick, (uint64_t)every_s * 1000, (uint64_t)every_s * 1000);
    begin_here(h);
    history_advance(h);
}

void kube_history_close(struct kube_history *h, void (*cb)(void *ctx), void *ctx)
{
    kube_registry_set_tap(h->registry, NULL);
    loop_timer_stop(&h->tick);
    history_live_drop(h);
    history_mark(h);
    h->close_cb = cb;
    h->close_ctx = ctx;
    h->is_due = true;
    loop_timer_start(&h->flush, 1);
}

struct kube_history *kube_history_of(const struct kube_registry *registry)
{
    struct kube_tap *tap = kube_registry_tap(registry);

    return tap == NULL ? NULL : container_of(tap, struct kube_history, tap);
}
