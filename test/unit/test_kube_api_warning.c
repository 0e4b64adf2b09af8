/* Which warnings a client gets, and how much of them. */
#include <string.h>

#include "base/buf.h"
#include "kube/api/warning.h"
#include "test_base.h"

static size_t print(struct buf *texts, struct arena *arena, const char **ret_values)
{
    size_t n = kube_warnings_print(buf_view(texts), arena, ret_values);

    buf_fini(texts);
    return n;
}

static void say(struct buf *texts, const char *text)
{
    buf_append(texts, text, strlen(text) + 1);
}

TEST(test_each_once)
{
    const char *values[KUBE_WARNINGS_MAX];
    ARENA(arena);
    struct buf texts;

    buf_init(&texts);
    assert_int_equal(print(&texts, &arena, values), 0);
    say(&texts, "use \"a\\b\"");
    say(&texts, "");
    say(&texts, "two");
    say(&texts, "use \"a\\b\"");
    assert_int_equal(print(&texts, &arena, values), 2);
    assert_string_equal(values[0], "299 - \"use \\\"a\\\\b\\\"\"");
    assert_string_equal(values[1], "299 - \"two\"");
}

/* 4096 characters, of two bytes each, are whole; one more, and each text is cut. */
TEST(test_long_ones_are_cut)
{
    enum { LONG = 4096, CUT = 256, TWO = 2, FRAME = 9 };
    const char *values[KUBE_WARNINGS_MAX];
    struct arena arena;
    struct buf texts;

    for (size_t more = 0; more < 2; more++) {
        arena_init(&arena, 0);
        buf_init(&texts);
        for (size_t i = 0; i < LONG; i++) {
            buf_append_str(&texts, "\xc3\xa4");
        }
        buf_append_u8(&texts, 0);
        if (more == 1) {
            say(&texts, "b");
        }
        assert_int_equal(print(&texts, &arena, values), 1 + more);
        assert_int_equal(strlen(values[0]), FRAME + TWO * (more == 0 ? LONG : CUT) - 1);
        arena_fini(&arena);
    }
}

TEST(test_not_too_many)
{
    enum { MANY = 1000 };
    const char *values[KUBE_WARNINGS_MAX];
    struct arena arena;
    struct buf texts;

    for (int width = 1; width <= 1000; width *= 1000) {
        arena_init(&arena, 0);
        buf_init(&texts);
        for (int i = 0; i < MANY; i++) {
            buf_printf(&texts, "%d%*d", i, width, 0);
            buf_append_u8(&texts, 0);
        }
        /* 16 times 256 are 4096 */
        assert_int_equal(print(&texts, &arena, values), width == 1 ? KUBE_WARNINGS_MAX : 16);
        arena_fini(&arena);
    }
}
