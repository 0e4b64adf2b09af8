/* What members know of each other's levels, and the reports that carry it. */

#include "base/view.h"
#include "node/levels.h"
#include "test_base.h"

static void tell(const struct levels *from, struct levels *to)
{
    struct buf report;
    uint32_t level = 0;

    buf_init(&report);
    levels_encode(from, &report);
    assert_int_equal(levels_merge(to, buf_view(&report), &level), 0);
    assert_int_equal(level, FEATURE_LEVEL_OWN);
    buf_fini(&report);
}

static void saw(struct levels *t, uint64_t id, uint32_t level, uint64_t wall_ms)
{
    levels_observe(t, id, level, wall_ms);
    levels_set_connected(t, id, false);
}

TEST(test_the_later_observation_wins)
{
    struct levels a = {0};
    struct levels b = {0};

    saw(&a, 7, 2, 100);
    saw(&b, 7, 1, 200); /* rolled back */
    saw(&a, 8, 2, 200); /* upgraded */
    saw(&b, 8, 1, 100);
    saw(&a, 9, 2, 100);
    saw(&b, 9, 1, 100);
    tell(&a, &b);
    tell(&b, &a);
    for (uint64_t id = 7; id <= 9; id++) {
        assert_int_equal(levels_get(&a, id).level, id == 8 ? 2 : 1);
        assert_int_equal(levels_get(&b, id).level, id == 8 ? 2 : 1);
    }
    assert_int_equal(levels_get(&a, 10).level, FEATURE_LEVEL_UNKNOWN);
}

TEST(test_a_clock_that_is_ahead)
{
    struct levels ahead = {0};
    struct levels t = {0};

    saw(&ahead, 7, 2, 9000);
    levels_observe(&t, 7, 1, 100);
    tell(&ahead, &t);
    assert_int_equal(levels_get(&t, 7).level, 1); /* no report beats the connected process */

    levels_forget(&t, 7);
    tell(&ahead, &t);
    saw(&t, 7, 1, 100);
    tell(&t, &ahead);
    assert_int_equal(levels_get(&ahead, 7).level, 1);
}

TEST(test_a_new_connection_reopens_the_question)
{
    struct levels t = {0};

    saw(&t, 7, 2, 100);
    levels_set_connected(&t, 7, true);
    assert_int_equal(levels_get(&t, 7).link, LEVEL_ASKED);
    levels_set_connected(&t, 7, false);
    assert_int_equal(levels_get(&t, 7).link, LEVEL_AWAY);
    assert_int_equal(levels_get(&t, 7).level, 2);
}

TEST(test_every_cut_and_every_flipped_bit)
{
    struct levels full = {0};
    struct buf report;
    uint32_t level;

    for (uint64_t id = 1; id <= LEVELS_MAX + 1; id++) {
        saw(&full, id, 2, id);
    }
    assert_int_equal(levels_get(&full, LEVELS_MAX + 1).level, FEATURE_LEVEL_UNKNOWN);
    buf_init(&report);
    levels_encode(&full, &report);
    for (size_t len = 0; len < report.len; len++) {
        struct levels t = {0};

        assert_int_equal(levels_merge(&t, view_make(report.data, len), &level), KVS_E_MALFORMED);
        assert_int_equal(t.n_notes, 0);
    }
    for (size_t bit = 0; bit < 8 * 52; bit++) { /* the head and two notes */
        struct levels t = full;
        int err;

        report.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
        err = levels_merge(&t, buf_view(&report), &level);
        assert_true(err == KVS_E_MALFORMED || (err == 0 && bit >= 32));
        assert_int_equal(t.n_notes, LEVELS_MAX);
        report.data[bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    buf_append_str(&report, "what a later version appends");
    assert_int_equal(levels_merge(&full, buf_view(&report), &level), 0);
    buf_fini(&report);
}

/* The first release reads version 1 with the kinds 1 to 10, and nothing else. */
TEST(test_levels_of_entries)
{
    for (uint8_t version = 1; version <= 2; version++) {
        for (int kind = 1; kind < APPLY_KIND_COUNT; kind++) {
            const uint8_t head[10] = {version, (uint8_t)kind};
            uint32_t level = feature_level(feature_of_entry(view_make(head, sizeof head)));

            assert_int_equal(level == FEATURE_LEVEL_FIRST, version == 1 && kind <= 10);
            assert_int_equal(level <= FEATURE_LEVEL_AUTH, kind <= 13);
            assert_true(level <= FEATURE_LEVEL_OWN);
        }
    }
}
