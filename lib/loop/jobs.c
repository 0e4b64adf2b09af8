/* Collects a turn's jobs into batches. A job that is posted when another is done runs in the same
 * turn, so a request passes through its steps without waiting for the network. */
#include "loop/loop_int.h"
#include "loop/workers.h"
#include "base/unzeroed.h"

enum {
    BATCH_JOBS = 512,
    BATCH_NS = 4 * 1000 * 1000, /* no job starts later: sockets and timers are waiting */
    BATCH_NS_MAX = 250 * 1000 * 1000,
    BATCHES_PER_TURN = 8,
};

struct job_batch {
    uint64_t until_ns;
    struct loop_job *jobs[BATCH_JOBS];
};

static void job_run(void *ctx, size_t i)
{
    const struct job_batch *b = ctx;
    struct loop_job *j = b->jobs[i];

    if (i == 0 || clock_ns(clock_system()) < b->until_ns) {
        uint64_t begun_ns = j->is_metered ? loop_thread_cpu_ns() : 0;

        j->run(j);
        j->has_run = true;
        j->cpu_ns = j->is_metered ? loop_thread_cpu_ns() - begun_ns : 0;
    }
}

/* Jobs that were put off (handshakes) may run as long as they waited. With a fixed time per turn,
 * long turns would starve them. */
static uint64_t jobs_first_batch_ns(const struct loop *l)
{
    uint64_t waited_ns =
        l->jobs_put_off_ns != 0 ? clock_ns(clock_system()) - l->jobs_put_off_ns : 0;

    return waited_ns < BATCH_NS ? BATCH_NS : waited_ns < BATCH_NS_MAX ? waited_ns : BATCH_NS_MAX;
}

static void jobs_run_batch(struct loop *l, uint64_t limit_ns)
{
    KVS_UNZEROED struct job_batch b;
    uint64_t cost_us = 0;
    size_t n = 0;

    b.until_ns = clock_ns(clock_system()) + limit_ns;
    for (struct list *at = l->jobs.next; at != &l->jobs && n < BATCH_JOBS; at = at->next) {
        b.jobs[n] = list_entry(at, struct loop_job, node);
        cost_us += b.jobs[n++]->cost_us;
    }
    loop_parallel(l, n, cost_us, job_run, &b);
}

/* Callbacks may cancel any job. `left` takes those that have not run; NULL: they are done, too. */
static void jobs_finish(struct list *jobs, struct list *left)
{
    struct list taken;

    list_init(&taken);
    list_splice_back(&taken, jobs);
    for (struct list *at = list_pop_front(&taken); at != NULL; at = list_pop_front(&taken)) {
        struct loop_job *j = list_entry(at, struct loop_job, node);

        if (j->has_run || left == NULL) {
            j->done(j);
        } else {
            list_push_back(left, at);
        }
    }
}

void loop_run_jobs(struct loop *l)
{
    uint64_t first_ended_ns = 0;
    struct list left;

    list_init(&left);
    for (int i = 0; i < BATCHES_PER_TURN && !list_empty(&l->jobs); i++) {
        jobs_run_batch(l, i == 0 ? jobs_first_batch_ns(l) : BATCH_NS);
        first_ended_ns = i == 0 ? clock_ns(clock_system()) : first_ended_ns;
        jobs_finish(&l->jobs, &left);
    }
    l->has_put_off_jobs = false;
    jobs_finish(&left, NULL);
    l->jobs_put_off_ns = l->has_put_off_jobs ? first_ended_ns : 0;
}

void loop_job_put_off(struct loop *l, struct loop_job *j)
{
    l->has_put_off_jobs = true;
    loop_job_post(l, j);
}

void loop_job_post(struct loop *l, struct loop_job *j)
{
    j->has_run = false;
    j->cpu_ns = 0;
    list_push_back(&l->jobs, &j->node);
}

bool loop_job_is_posted(const struct loop_job *j)
{
    return j->node.next != NULL && !list_empty(&j->node);
}

bool loop_job_cancel(struct loop_job *j)
{
    bool is_posted = loop_job_is_posted(j);

    if (is_posted) {
        list_remove(&j->node);
    }
    return is_posted;
}
