/* The blocks that a busy thread keeps. */
#include "base/spares.h"

#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/attr.h"
#include "loop/loop.h"
#include "test_base.h"

enum { MANY = 300, BYTES = 6000 };

static size_t n_returned; /* to the C library */
static void *awaited;     /* its return stops `waiting` */
static struct loop *waiting;

/* NOLINTBEGIN(bugprone-reserved-identifier): the names that the linker's --wrap requires */
void __real_free(void *block);
void __wrap_free(void *block);

void __wrap_free(void *block)
{
    n_returned++;
    if (block != NULL && block == awaited) {
        awaited = NULL;
        loop_stop(waiting);
    }
    __real_free(block);
}
/* NOLINTEND(bugprone-reserved-identifier) */

static void begin(void)
{
    spares_allow();
    spares_keep(true);
}

/* Allocates `n` blocks and frees them. Returns how many were kept. */
static size_t churn(size_t n, size_t bytes)
{
    void *blocks[MANY];
    size_t before;

    for (size_t i = 0; i < n; i++) {
        blocks[i] = spares_malloc(bytes);
        memset(blocks[i], 0xff, bytes);
    }
    before = n_returned;
    for (size_t i = 0; i < n; i++) {
        spares_free(blocks[i]);
    }
    return n - (n_returned - before);
}

TEST(test_a_reused_block_is_large_enough)
{
    begin();
    for (size_t bytes = 1; bytes <= SPARES_BLOCK_MAX + 200; bytes++) {
        void *block = spares_malloc(bytes);

        assert_true(malloc_usable_size(block) >= bytes);
        spares_free(block);
        spares_free(malloc(bytes)); /* blocks of other threads have any size */
        if (bytes % 1000 == 0) {
            spares_keep(false);
            spares_keep(true);
        }
    }
    spares_keep(false);
}

TEST(test_blocks_are_kept_until_it_is_turned_off)
{
    size_t before;

    begin();
    assert_int_equal(churn(MANY, BYTES), MANY);
    assert_int_equal(churn(MANY, BYTES), MANY);
    before = n_returned;
    spares_keep(false);
    assert_int_equal(n_returned - before, MANY + 1); /* and the table */
    assert_int_equal(churn(MANY, BYTES), 0);
}

TEST(test_limits)
{
    size_t before;

    begin();
    before = n_returned;
    spares_free(malloc(BYTES)); /* The thread has not asked for this size. */
    assert_int_equal(n_returned - before, 1);
    assert_int_equal(churn(2, 2 * SPARES_BLOCK_MAX), 0);
    assert_in_range(churn(MANY, SPARES_BLOCK_MAX), 100, SPARES_BYTES_MAX / SPARES_BLOCK_MAX);
    spares_keep(false);
}

static void expect_abort(bool frees_twice)
{
    pid_t child = fork();
    int status;

    assert_true(child >= 0);
    if (child == 0) {
        void *first;
        void *second;

        (void)setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
        (void)signal(SIGABRT, SIG_DFL);
        (void)close(STDERR_FILENO);
        begin();
        first = spares_malloc(BYTES);
        second = spares_malloc(BYTES);
        spares_free(first);
        spares_free(second);
        if (frees_twice) {
            spares_free(first);
        } else {
            memset(second, 'x', sizeof(void *));
            (void)spares_malloc(BYTES);
        }
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
}

TEST(test_misuse_ends_the_process)
{
    expect_abort(true);
    expect_abort(false);
}

static void be_busy(struct loop_task *t)
{
    if (churn(MANY, BYTES) == 0) {
        loop_task_post(waiting, t);
        return;
    }
    awaited = spares_malloc(BYTES);
    spares_free(awaited);
    assert_non_null(awaited);
}

static void give_up(struct loop_timer *t)
{
    (void)t;
    fail_msg("the loop has not begun to keep blocks, or not ceased");
}

TEST(test_a_loop_keeps_blocks_only_while_it_is_busy)
{
    struct loop_timer limit;
    struct loop_task task;

    spares_allow();
    assert_int_equal(loop_new(&waiting), 0);
    loop_timer_init(waiting, &limit, give_up);
    loop_timer_start(&limit, 60 * 1000);
    loop_task_init(&task, be_busy);
    loop_task_post(waiting, &task);
    loop_run(waiting);
    loop_timer_stop(&limit);
    loop_free(waiting);
    assert_int_equal(churn(MANY, BYTES), 0);
}
