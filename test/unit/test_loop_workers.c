/* Parallel batches and jobs, and the number of cores. */
#include "loop/workers.h"

#include <limits.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/attr.h"
#include "base/cores.h"
#include "base/file.h"
#include "base/view.h"
#include "test_base.h"

enum { THREADS = 4, ITEMS = 100, HEAVY_US = 10000, MS = 1000 * 1000 };

static void compute_for(uint64_t ns)
{
    for (uint64_t until_ns = loop_thread_cpu_ns() + ns; loop_thread_cpu_ns() < until_ns;) {
    }
}

static void count(void *counts, size_t i)
{
    compute_for(1000);
    ((unsigned *)counts)[i]++;
}

static void meet(void *barrier, size_t i)
{
    (void)i;
    (void)pthread_barrier_wait(barrier);
}

TEST(test_each_item_runs_once)
{
    unsigned counts[ITEMS] = {0};
    pthread_barrier_t barrier;
    unsigned rounds = 0;
    struct loop *l;

    assert_int_equal(loop_new(&l), 0);
    assert_int_equal(loop_use_workers(l, THREADS), 0);
    assert_int_equal(loop_workers_stats(l).n_started, 0);
    for (unsigned shared = 0; shared<500; shared += loop_workers_stats(l).n_started> 0) {
        loop_parallel(l, ITEMS, HEAVY_US, count, counts);
        rounds++;
        for (size_t i = 0; i < ITEMS; i++) {
            assert_int_equal(counts[i], rounds);
        }
    }
    assert_int_equal(loop_workers_stats(l).n_started, THREADS - 1);
    /* Returns only if all threads work at the same time. */
    assert_int_equal(pthread_barrier_init(&barrier, NULL, THREADS), 0);
    loop_parallel(l, THREADS, HEAVY_US, meet, &barrier);
    assert_int_equal(pthread_barrier_destroy(&barrier), 0);
    loop_free(l);
}

struct slow_job {
    struct loop_job job;
    struct loop_job *cancels;
    unsigned n_done;
};

static void slow_run(struct loop_job *j)
{
    (void)j;
    compute_for(UINT64_C(5) * MS);
}

static void slow_done(struct loop_job *j)
{
    struct slow_job *s = container_of(j, struct slow_job, job);

    s->n_done++;
    assert_true(s->cancels == NULL || loop_job_cancel(s->cancels));
}

TEST(test_a_batch_has_limited_time)
{
    struct slow_job jobs[3] = {{.cancels = &jobs[2].job}};
    struct loop *l;

    assert_int_equal(loop_new(&l), 0);
    assert_false(loop_job_cancel(&jobs[0].job));
    for (size_t i = 0; i < ARRAY_LEN(jobs); i++) {
        jobs[i].job = (struct loop_job){.run = slow_run, .done = slow_done, .is_metered = true};
        loop_job_post(l, &jobs[i].job);
    }
    (void)loop_turn(l, false);
    assert_true(jobs[0].n_done == 1 && jobs[0].job.has_run && jobs[0].job.cpu_ns > MS);
    assert_true(jobs[1].n_done == 1 && !jobs[1].job.has_run);
    assert_int_equal(jobs[2].n_done, 0);
    assert_false(loop_job_cancel(&jobs[0].job));
    loop_free(l);
}

TEST(test_quotas_limit_the_cores)
{
    static const char *const files[][2] = {{"a", NULL},
                                           {"a/cpu.max", "250000 100000\n"},
                                           {"a/b", NULL},
                                           {"a/b/cpu.max", "max 100000\n"},
                                           {"v1", NULL},
                                           {"v1/cpu.cfs_quota_us", "50000\n"},
                                           {"v1/cpu.cfs_period_us", "100000\n"},
                                           {"cpu.cfs_quota_us", "-1\n"},
                                           {"cpu.cfs_period_us", "100000\n"}};
    const struct file_options options = {.mode = 0600};
    char root[] = "/tmp/keelson-cores-XXXXXX";
    char paths[ARRAY_LEN(files)][64];

    assert_non_null(mkdtemp(root));
    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        (void)snprintf(paths[i], sizeof paths[i], "%s/%s", root, files[i][0]);
        assert_int_equal(files[i][1] == NULL
                             ? file_make_dirs(paths[i], 0700)
                             : file_replace(paths[i], view_str(files[i][1]), &options),
                         0);
    }
    assert_int_equal(cores_of_cgroup(root, "/a/b"), 3);
    assert_int_equal(cores_of_cgroup(root, "/v1/not/mounted"), 1);
    assert_int_equal(cores_of_cgroup(root, "/"), UINT_MAX);
    for (size_t i = ARRAY_LEN(files); i > 0; i--) {
        assert_int_equal(remove(paths[i - 1]), 0);
    }
    assert_int_equal(remove(root), 0);
}

struct patient_job {
    struct loop_job job;
    struct loop *loop;
};

static void patient_done(struct loop_job *j)
{
    if (!j->has_run) {
        loop_job_put_off(container_of(j, struct patient_job, job)->loop, j);
    }
}

/* Each job alone exceeds the usual time of a batch. */
TEST(test_jobs_that_were_put_off_get_more_time)
{
    struct patient_job jobs[20];
    size_t n_turns = 0;
    struct loop *l;

    assert_int_equal(loop_new(&l), 0);
    for (size_t i = 0; i < ARRAY_LEN(jobs); i++) {
        jobs[i] = (struct patient_job){{.run = slow_run, .done = patient_done}, l};
        loop_job_post(l, &jobs[i].job);
    }
    for (; !jobs[ARRAY_LEN(jobs) - 1].job.has_run; n_turns++) {
        (void)loop_turn(l, false);
        compute_for(UINT64_C(50) * MS);
    }
    assert_in_range(n_turns, 2, ARRAY_LEN(jobs) - 1);
    loop_free(l);
}

struct meeting {
    pthread_barrier_t barrier;
    cpu_set_t cores[2]; /* of the loop and of the worker */
};

static void note_cores(void *ctx, size_t i)
{
    struct meeting *m = ctx;

    (void)sched_getaffinity(0, sizeof m->cores[i], &m->cores[i]);
    meet(&m->barrier, i);
}

TEST(test_workers_leave_one_core_to_the_loop)
{
    unsigned counts[ITEMS] = {0};
    struct meeting m;
    cpu_set_t allowed;
    struct loop *l;

    assert_int_equal(sched_getaffinity(0, sizeof allowed, &allowed), 0);
    assert_int_equal(pthread_barrier_init(&m.barrier, NULL, 2), 0);
    assert_int_equal(loop_new(&l), 0);
    assert_int_equal(loop_use_workers(l, 2), 0);
    while (loop_workers_stats(l).n_started == 0) {
        loop_parallel(l, ITEMS, HEAVY_US, count, counts);
    }
    for (int i = 0, n = CPU_COUNT(&allowed); i < 100; i++) {
        loop_parallel(l, 2, HEAVY_US, note_cores, &m);
        assert_true(CPU_EQUAL(&m.cores[0], &allowed));
        assert_int_equal(CPU_COUNT(&m.cores[1]), n > 1 ? n - 1 : 1);
        CPU_OR(&m.cores[1], &m.cores[1], &allowed);
        assert_true(CPU_EQUAL(&m.cores[1], &allowed));
    }
    assert_int_equal(pthread_barrier_destroy(&m.barrier), 0);
    loop_free(l);
}
