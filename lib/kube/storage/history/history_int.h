/* Inside of the recorder. */
#ifndef KUBE_HISTORY_INT_H
#define KUBE_HISTORY_INT_H

#include "kube/storage/history/history.h"
#include "kube/storage/registry/registry.h"
#include "kube/storage/registry/tap.h"

/* A worker owns this while `is_busy`, but for the journal's settings. */
struct history_job {
    struct loop_work work;
    struct journal journal;
    struct buf batches[JOURNAL_LANES];
    struct kube_history_query *query; /* to be found after the writing; may be NULL */
    int64_t now_s;
    uint64_t loads_at; /* the store's revision, if the job loads the journal; else 0 */
    struct journal_end ends[JOURNAL_LANES];
    bool was_ahead;
    struct kvs_error error;
};

struct history_catch_up {
    struct kvs_watch *watch; /* NULL: none */
    bool is_ending;
    uint64_t at;
    struct loop_timer timer; /* asks for progress, or delays the next watch */
    /* Written by the client's thread. */
    bool has_failed;
    uint64_t compacted;
    struct kube_store_message ended;
};

struct history_live {
    struct list held; /* spans, oldest first */
    size_t bytes;
    struct loop_timer timer;
    bool is_reading;
    struct kvs_event *wanted; /* whose previous value is being read; NULL: it was dropped */
    struct buf value;         /* written by the client's thread */
    struct kube_store_message read;
};

/* The event of a span whose previous value no cache has. */
struct history_lack {
    int why; /* from kube_registry_replaced; 0: there is none */
    size_t event;
};

struct kube_history {
    struct kube_tap tap;
    struct kube_registry *registry;
    struct loop *loop;
    struct log *log;
    struct kvs_view prefix;
    bool is_started;
    bool is_loaded;
    uint64_t store_at; /* the revision that the registry has reached */
    uint64_t seen;
    int64_t seen_s; /* when `seen` was last the store's revision */
    struct journal_end ends[JOURNAL_LANES];
    struct buf queues[JOURNAL_LANES];
    struct history_live live;
    struct history_catch_up catch_up;
    struct history_job job;
    bool is_busy;
    bool is_due;
    bool is_failing;
    struct loop_timer flush;
    struct loop_timer tick;
    struct list queries; /* that wait */
    size_t n_queries;
    bool is_answering;
    void (*close_cb)(void *ctx);
    void *close_ctx;
};

static inline int64_t history_now(const struct kube_history *h)
{
    const struct clock *clock = loop_clock(h->loop);

    return (int64_t)(clock->wall_ns(clock->ctx) / 1000000000);
}

static inline size_t history_bytes(const struct buf lanes[])
{
    return lanes[JOURNAL_MAIN].len + lanes[JOURNAL_OWNED].len;
}

static inline bool history_has_room(const struct kube_history *h)
{
    return history_bytes(h->queues) < 2 << 20;
}

/* history.c: starts what can be done now. While the history is closing, this may free it. */
void history_advance(struct kube_history *h);

/* take.c: records what follows `seen` directly, as far as there is room. `lack` is NULL for the
 * events of catching up, which have their previous values. */
void history_take(struct kube_history *h,
                  const struct kube_tap_span *span,
                  struct history_lack *lack);
/* Records how far the history is. */
void history_mark(struct kube_history *h);
/* Records that the events up to `revision` are lost. */
void history_skip(struct kube_history *h, uint64_t revision);

/* live.c */
void history_live_init(struct kube_history *h);
void history_live_take(struct kube_history *h, const struct kube_tap_span *span);
void history_live_drop(struct kube_history *h);

/* catch_up.c: opens or ends the watch, as needed. */
void history_catch_up(struct kube_history *h);

/* query.c: goes on with a query that has its page. */
void history_answer(struct kube_history_query *q);

#endif
