/* kvs_alloc_exit_on_failure. It cannot be undone, so each case runs in a child process. */
#include "test_base.h"

#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "base/buf.h"
#include "base/map.h"
#include "base/must.h"
#include "base/view.h"

enum { RETURNED = 40, RETURNED_NULL };

static void *refuse(void *ctx, void *old, size_t size)
{
    (void)ctx;
    (void)old;
    (void)size;
    return NULL;
}

/* Runs `step` where every allocation fails, and checks the exit status and standard error. */
static void expect_exit(bool (*step)(void), int expected, const char *message)
{
    char text[200] = "";
    int ends[2];
    int status;
    pid_t child;

    assert_int_equal(pipe(ends), 0);
    child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)dup2(ends[1], STDERR_FILENO);
        kvs_alloc_set(&(struct kvs_allocator){.realloc = refuse});
        kvs_alloc_exit_on_failure();
        _exit(step() ? RETURNED : RETURNED_NULL);
    }
    (void)close(ends[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(read(ends[0], text, sizeof text - 1) >= 0);
    (void)close(ends[0]);
    assert_true(WIFEXITED(status));
    assert_int_equal(WEXITSTATUS(status), expected);
    assert_non_null(strstr(text, message));
}

static bool allocate(void)
{
    return kvs_malloc(1234) != NULL;
}

static bool overflow(void)
{
    return kvs_calloc(SIZE_MAX, 2) != NULL;
}

static bool copy_to_arena(void)
{
    ARENA(arena);

    return arena_dup(&arena, view_str("text")).data != NULL;
}

static bool append(void)
{
    BUF(text);

    buf_append_str(&text, "text");
    return !text.failed;
}

static bool put_in_map(void)
{
    struct map map;

    map_init(&map);
    return map_put(&map, 1, &map) == 0;
}

static bool exceed_limit(void)
{
    struct arena arena;

    arena_init(&arena, 64);
    return arena_alloc(&arena, 65) != NULL;
}

TEST(test_a_failed_allocation_ends_the_process)
{
    expect_exit(allocate, 1, ": out of memory: cannot allocate 1234 bytes\n");
    expect_exit(overflow, 1, "out of memory");
    expect_exit(copy_to_arena, 1, "out of memory");
    expect_exit(append, 1, "out of memory");
    expect_exit(put_in_map, 1, "out of memory");
}

TEST(test_a_full_arena_only_refuses)
{
    expect_exit(exceed_limit, RETURNED_NULL, "");
}
