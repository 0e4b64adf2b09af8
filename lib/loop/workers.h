/* Spreads a loop's computing over the cores (decision 023). The loop takes part and waits for the
 * rest, so no callback runs meanwhile: the work may read whatever the loop owns, but may change
 * only what belongs to its own item. That includes reference counts and anything cached on first
 * use.
 *
 * All calls are made on the loop's thread. */
#ifndef LOOP_WORKERS_H
#define LOOP_WORKERS_H

#include "loop/loop.h"

/* Lets the loop use `n_threads`, itself included, also for its TLS streams. The workers start under
 * sustained load. KVS_E_NOMEM. */
KVS_MUST_USE int loop_use_workers(struct loop *l, unsigned n_threads);

/* Calls `run` for each i below `n`, in any order and on any thread. `cost_us` is a rough estimate
 * for all of them: little work is not worth waking a thread. */
void loop_parallel(
    struct loop *l, size_t n, uint64_t cost_us, void (*run)(void *ctx, size_t i), void *ctx);

/* CPU time of the calling thread; a system call. Any thread. */
uint64_t loop_thread_cpu_ns(void);

struct loop_workers_stats {
    unsigned n_started;
    uint64_t parallel_ns; /* CPU time of all threads in work that was offered to the workers */
};

struct loop_workers_stats loop_workers_stats(const struct loop *l);

/* The jobs that were posted in a turn run in parallel at its end, before tasks and hooks. Allocated
 * by the caller. */
struct loop_job {
    void (*run)(struct loop_job *j);
    /* On the loop, in the order of posting. `has_run` is false if other jobs used up the time. */
    void (*done)(struct loop_job *j);
    unsigned cost_us; /* as above */
    bool is_metered;
    bool has_run;
    uint64_t cpu_ns; /* of `run`, if it is metered */
    struct list node;
};

void loop_job_post(struct loop *l, struct loop_job *j);
/* From `done` of a job that has not run: posts it for the next turn, whose first batch gets as much
 * time as has passed since this turn's. */
void loop_job_put_off(struct loop *l, struct loop_job *j);
/* Both return false if it was not posted, or is done. `j` may be all zero. */
bool loop_job_is_posted(const struct loop_job *j);
bool loop_job_cancel(struct loop_job *j);

#endif
