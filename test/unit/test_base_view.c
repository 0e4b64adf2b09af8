/* Prefixes, suffixes, trimming, and formatted text in an arena. */
#include "test_base.h"

#include "base/arena.h"
#include "base/view.h"

static const struct kvs_view none = {NULL, 0};

TEST(prefixes_and_suffixes)
{
    struct kvs_view text = view_make("abcd", 3);
    struct kvs_view rest = none;

    assert_true(view_starts_with(text, "abc") && view_starts_with(none, ""));
    assert_false(view_starts_with(text, "abcd") || view_starts_with(text, "b"));
    assert_true(view_ends_with(text, "bc") && view_ends_with(none, ""));
    assert_false(view_ends_with(text, "cd") || view_ends_with(text, "xabc"));
    assert_false(view_cut_prefix(text, "b", &rest));
    assert_null(rest.data);
    assert_true(view_cut_prefix(text, "a", &rest) && view_equal_str(rest, "bc"));
}

TEST(trimming)
{
    assert_true(view_equal_str(view_trim_space(view_str("\v\t a b\r\n\f")), "a b"));
    assert_true(view_equal_str(view_trim(view_str(" \ta "), " "), "\ta"));
    assert_int_equal(view_trim_space(view_str("  ")).len, 0);
    assert_int_equal(view_trim_space(none).len, 0);
    assert_int_equal(view_trim_space(VIEW_LITERAL("\0a\0")).len, 3); /* NUL is no space */
}

TEST(printing_into_an_arena)
{
    struct arena arena;

    arena_init(&arena, 4096);
    assert_string_equal(arena_printf(&arena, "%.*s-%d", PRINT_VIEW(none), 7).data, "-7");
    assert_int_equal(arena_printf(&arena, "%2000s", "").len, 2000);
    assert_null(arena_printf(&arena, "%3000s", "").data);
    arena_fini(&arena);
}
