#include "loop/workers.h"

#include <sched.h>
#include <stdatomic.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/spares.h"
#include "loop/heap.h"
#include "loop/loop_int.h"
#include "base/thread.h"

enum {
    COST_PER_THREAD_US = 60, /* a wake-up costs about a tenth of this */
    SPIN_NS = 30 * 1000,     /* the last items mostly end sooner than the loop could sleep */
    /* Workers start when they could have shared this much of a second. */
    START_NS = 50 * 1000 * 1000,
    SECOND_NS = 1000 * 1000 * 1000,
    IDLE_S = 1, /* after which a worker gives its free memory back */
    STACK_BYTES = 8 << 20,
};

struct batch {
    void (*run)(void *ctx, size_t i);
    void *ctx;
    size_t n;
    atomic_size_t n_taken;
    atomic_size_t n_taken_by_workers;
};

struct worker {
    struct loop_workers *all;
    pthread_t thread;
    atomic_bool is_busy;
};

struct loop_workers {
    pthread_mutex_t lock;
    pthread_cond_t wanted;
    pthread_cond_t finished;
    struct batch *batch; /* this and the next three change under the lock */
    unsigned n_wanted;
    atomic_uint n_busy;
    bool stop;
    _Atomic uint64_t parallel_ns;
    uint64_t second_ns; /* when the loop began to count `alone_ns` */
    uint64_t alone_ns;
    unsigned n_started;
    unsigned n_max;
    int avoided_core; /* by all workers; -1: none */
    struct worker workers[];
};

static uint64_t cpu_ns(clockid_t clock)
{
    struct timespec now = {0};

    (void)clock_gettime(clock, &now);
    return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

uint64_t loop_thread_cpu_ns(void)
{
    return cpu_ns(CLOCK_THREAD_CPUTIME_ID);
}

/* The loop takes items from the front and workers from the back, so that the successive steps of a
 * request mostly find its data in the same core's cache. */
static void batch_work(struct loop_workers *w, struct batch *b, bool is_loop)
{
    uint64_t begun_ns = loop_thread_cpu_ns();

    for (size_t i = 0; b->n_taken++ < b->n; i++) {
        b->run(b->ctx, is_loop ? i : b->n - 1 - b->n_taken_by_workers++);
    }
    w->parallel_ns += loop_thread_cpu_ns() - begun_ns;
}

/* Under the lock. Returns when the worker has been idle for a while, or has to stop. */
static void worker_serve(struct worker *self)
{
    struct loop_workers *w = self->all;

    while (!w->stop) {
        struct batch *b = w->batch;
        struct timespec until;

        if (w->n_wanted == 0) {
            (void)clock_gettime(CLOCK_REALTIME, &until);
            until.tv_sec += IDLE_S;
            if (pthread_cond_timedwait(&w->wanted, &w->lock, &until) != 0) {
                return;
            }
            continue;
        }
        w->n_wanted--;
        w->n_busy++;
        self->is_busy = true;
        (void)pthread_mutex_unlock(&w->lock);
        batch_work(w, b, false);
        (void)pthread_mutex_lock(&w->lock);
        self->is_busy = false;
        if (--w->n_busy == 0) {
            (void)pthread_cond_signal(&w->finished);
        }
    }
}

static void *worker_main(void *ctx)
{
    const struct sched_param none = {0};
    struct worker *self = ctx;
    struct loop_workers *w = self->all;

    (void)pthread_setname_np(pthread_self(), "worker");
    /* Where no core is free, preempting the loop would gain nothing. */
    (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &none);
    (void)pthread_mutex_lock(&w->lock);
    while (!w->stop) {
        if (w->n_wanted == 0) {
            (void)pthread_cond_wait(&w->wanted, &w->lock);
            continue;
        }
        heap_hold(true);
        spares_keep(true);
        worker_serve(self);
        (void)pthread_mutex_unlock(&w->lock); /* The loop must not wait for this. */
        spares_keep(false);
        heap_hold(false);
        (void)pthread_mutex_lock(&w->lock);
    }
    (void)pthread_mutex_unlock(&w->lock);
    return NULL;
}

/* If the system refuses a thread, the others do the work. */
static void workers_start(struct loop_workers *w, unsigned n)
{
    pthread_attr_t attr;

    (void)pthread_attr_init(&attr);
    (void)pthread_attr_setstacksize(&attr, STACK_BYTES);
    for (; w->n_started < n; w->n_started++) {
        struct worker *next = &w->workers[w->n_started];

        next->all = w;
        if (thread_start(&next->thread, &attr, worker_main, next) != 0) {
            break;
        }
    }
    w->avoided_core = -1;
    (void)pthread_attr_destroy(&attr);
}

/* The loop had fewer than `n_wanted` workers for `used_ns`. */
static void workers_grow(struct loop_workers *w, unsigned n_wanted, uint64_t used_ns)
{
    uint64_t now_ns = clock_ns(clock_system());

    if (now_ns - w->second_ns > SECOND_NS) {
        w->second_ns = now_ns;
        w->alone_ns = 0;
    }
    w->alone_ns += used_ns;
    if (w->alone_ns >= START_NS) {
        w->alone_ns = 0;
        workers_start(w, n_wanted);
    }
}

static void workers_offer(struct loop_workers *w, struct batch *b, unsigned n)
{
    (void)pthread_mutex_lock(&w->lock);
    w->batch = b;
    w->n_wanted = n;
    (void)pthread_mutex_unlock(&w->lock);
    if (n > 0 && n >= w->n_started) {
        (void)pthread_cond_broadcast(&w->wanted);
        return;
    }
    for (; n > 0; n--) {
        (void)pthread_cond_signal(&w->wanted);
    }
}

/* On a busy machine, Linux often queues a worker behind the loop that woke it, and leaves it there
 * for milliseconds while another core is idle. */
static void workers_avoid_loop(struct loop_workers *w)
{
    int core = sched_getcpu();
    cpu_set_t cores;

    if (core == w->avoided_core || core < 0 || sched_getaffinity(0, sizeof cores, &cores) != 0) {
        return;
    }
    if (CPU_COUNT(&cores) > 1) {
        CPU_CLR((size_t)core, &cores);
    }
    for (unsigned i = 0; i < w->n_started; i++) {
        (void)pthread_setaffinity_np(w->workers[i].thread, sizeof cores, &cores);
    }
    w->avoided_core = core;
}

static bool worker_is_preempted(const struct worker *worker)
{
    clockid_t clock;
    uint64_t before_ns;

    if (!worker->is_busy || pthread_getcpuclockid(worker->thread, &clock) != 0) {
        return false;
    }
    before_ns = cpu_ns(clock);
    return cpu_ns(clock) == before_ns;
}

/* The loop is about to sleep. Workers that lost their core in mid-item finish on the loop's. */
static void workers_lend_core(struct loop_workers *w)
{
    int core = sched_getcpu();
    cpu_set_t cores;

    if (core < 0) {
        return;
    }
    CPU_ZERO(&cores);
    CPU_SET((size_t)core, &cores);
    for (unsigned i = 0; i < w->n_started; i++) {
        if (worker_is_preempted(&w->workers[i])) {
            (void)pthread_setaffinity_np(w->workers[i].thread, sizeof cores, &cores);
            w->avoided_core = -1;
        }
    }
}

/* A worker that has not woken up yet is not waited for. */
static void workers_join(struct loop_workers *w)
{
    uint64_t until_ns = clock_ns(clock_system()) + SPIN_NS;

    workers_offer(w, NULL, 0);
    while (w->n_busy > 0 && clock_ns(clock_system()) < until_ns) {
    }
    if (w->n_busy > 0) {
        workers_lend_core(w);
        (void)pthread_mutex_lock(&w->lock);
        while (w->n_busy > 0) {
            (void)pthread_cond_wait(&w->finished, &w->lock);
        }
        (void)pthread_mutex_unlock(&w->lock);
    }
}

void loop_parallel(
    struct loop *l, size_t n, uint64_t cost_us, void (*run)(void *ctx, size_t i), void *ctx)
{
    struct loop_workers *w = l->workers;
    struct batch b = {.run = run, .ctx = ctx, .n = n};
    size_t n_threads = cost_us / COST_PER_THREAD_US < n ? cost_us / COST_PER_THREAD_US : n;
    unsigned n_wanted;
    uint64_t before_ns;

    loop_assert_owner(l);
    if (w == NULL || n_threads < 2) {
        for (size_t i = 0; i < n; i++) {
            run(ctx, i);
        }
        return;
    }
    n_wanted = n_threads - 1 < w->n_max ? (unsigned)n_threads - 1 : w->n_max;
    before_ns = w->parallel_ns;
    workers_avoid_loop(w);
    workers_offer(w, &b, n_wanted);
    batch_work(w, &b, true);
    workers_join(w);
    if (w->n_started < n_wanted) {
        workers_grow(w, n_wanted, w->parallel_ns - before_ns);
    }
}

int loop_use_workers(struct loop *l, unsigned n_threads)
{
    struct loop_workers *w;

    kvs_assert(l->workers == NULL);
    if (n_threads < 2) {
        return 0;
    }
    w = kvs_calloc(1, sizeof *w + n_threads * sizeof w->workers[0]);
    if (w == NULL) {
        return KVS_E_NOMEM;
    }
    (void)pthread_mutex_init(&w->lock, NULL);
    (void)pthread_cond_init(&w->wanted, NULL);
    (void)pthread_cond_init(&w->finished, NULL);
    w->n_max = n_threads - 1;
    l->workers = w;
    return 0;
}

void loop_workers_fini(struct loop *l)
{
    struct loop_workers *w = l->workers;

    if (w == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&w->lock);
    w->stop = true;
    (void)pthread_cond_broadcast(&w->wanted);
    (void)pthread_mutex_unlock(&w->lock);
    for (unsigned i = 0; i < w->n_started; i++) {
        (void)pthread_join(w->workers[i].thread, NULL);
    }
    (void)pthread_cond_destroy(&w->wanted);
    (void)pthread_cond_destroy(&w->finished);
    (void)pthread_mutex_destroy(&w->lock);
    kvs_free(w);
    l->workers = NULL;
}

struct loop_workers_stats loop_workers_stats(const struct loop *l)
{
    const struct loop_workers *w = l->workers;

    return w == NULL ? (struct loop_workers_stats){0}
                     : (struct loop_workers_stats){w->n_started, w->parallel_ns};
}
