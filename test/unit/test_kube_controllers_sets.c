/* Sets of indexes and last times of schedules, each against the slow way to find them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/arena.h"
#include "base/attr.h"
#include "base/rand.h"
#include "base/view.h"
#include "kube/control/controllers/workloads/cronjob_time.h"
#include "kube/control/controllers/workloads/index_set.h"

enum { INDEXES = 40, ROUNDS = 500 };

static void index_texts(void **state)
{
    static const struct {
        const char *text;
        int64_t end;
        const char *printed;
        int64_t count;
    } cases[] = {
        {"", 10, "", 0},
        {"3", 10, "3", 1},
        {"1,2", 10, "1,2", 2},
        {"1,2,3", 10, "1-3", 3},
        {"1-3,5,7-9", 100, "1-3,5,7-9", 7},
        {"7,1-3,2-5", 100, "1-5,7", 6},
        {"0-99999", 100000, "0-99999", 100000},
        {"5-20", 10, "5-9", 5},
        {"12", 10, "", 0},
        {"x,4,-,3-1,6-", 10, "4", 1},
        {"99999999999999999999", 10, "", 0},
    };
    struct arena arena;
    struct control_sync s = {.arena = &arena};

    (void)state;
    arena_init(&arena, 0);
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct index_set set = index_set_read(&s, view_str(cases[i].text), cases[i].end);
        struct kvs_view printed = index_set_print(&s, &set);

        if (!view_equal_str(printed, cases[i].printed) || set.count != cases[i].count) {
            fail_msg("%s: %.*s, %lld", cases[i].text, (int)printed.len, (const char *)printed.data,
                     (long long)set.count);
        }
    }
    assert_false(s.edit.failed);
    arena_fini(&arena);
}

static struct index_set some_indexes(struct control_sync *s, struct rng *rng, bool has[INDEXES])
{
    int32_t numbers[INDEXES];
    size_t n = rng_below(rng, INDEXES);

    memset(has, 0, INDEXES * sizeof *has);
    for (size_t i = 0; i < n; i++) {
        numbers[i] = (int32_t)rng_below(rng, INDEXES);
        has[numbers[i]] = true;
    }
    return index_set_of(s, numbers, n);
}

static void index_sets(void **state)
{
    struct arena arena;
    struct control_sync s = {.arena = &arena};
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (int round = 0; round < ROUNDS; round++) {
        bool in_a[INDEXES];
        bool in_b[INDEXES];
        struct index_set a;
        struct index_set b;
        struct index_set both;
        int64_t common = 0;
        int64_t count = 0;

        arena_init(&arena, 0);
        a = some_indexes(&s, &rng, in_a);
        b = some_indexes(&s, &rng, in_b);
        both = index_set_join(&s, &a, &b);
        for (int32_t i = 0; i < INDEXES; i++) {
            assert_int_equal(index_set_has(&a, i), in_a[i]);
            assert_int_equal(index_set_has(&both, i), in_a[i] || in_b[i]);
            common += in_a[i] && in_b[i];
            count += in_a[i] || in_b[i];
        }
        assert_int_equal(both.count, count);
        assert_int_equal(index_set_common(&a, &b), common);
        b = index_set_read(&s, index_set_print(&s, &both), INDEXES);
        assert_int_equal(b.count, both.count);
        assert_int_equal(b.n_spans, both.n_spans);
        arena_fini(&arena);
    }
    assert_false(s.edit.failed);
}

/* By walking from one time to the next. */
static bool walk(const struct kube_cron *cron,
                 const struct kube_zone *zone,
                 int64_t after,
                 int64_t now,
                 int64_t *ret_last)
{
    int64_t next = after;
    bool found = false;

    while (kube_cron_next(cron, zone, next, &next) == 0 && next <= now) {
        *ret_last = next;
        found = true;
    }
    return found;
}

/* Around the changes of the clock in Berlin in 2026, and over a year. */
static void last_times(void **state)
{
    static const char *const schedules[] = {"*/7 * * * *", "30 2 * * *",  "0 0 29 2 *",
                                            "5 */3 * * 1", "@every 1h5m", "59 23 31 12 *",
                                            "0 1,3 * * *", "@monthly"};
    static const int64_t days[] = {1774656000, 1792800000, 1767225600};
    struct kube_zone *zone;
    struct rng rng;

    (void)state;
    rng_init(&rng, 5);
    assert_int_equal(kube_zone_open(view_str("Europe/Berlin"), &zone, NULL), 0);
    for (int round = 0; round < ROUNDS; round++) {
        const char *schedule = schedules[rng_below(&rng, ARRAY_LEN(schedules))];
        int64_t after = days[rng_below(&rng, ARRAY_LEN(days))] + (int64_t)rng_below(&rng, 86400);
        int64_t now = after + (int64_t)rng_below(&rng, round % 10 == 0 ? 30000000 : 200000);
        struct kube_cron cron;
        bool many = false;
        int64_t expected = 0;
        int64_t last = 0;
        bool has;

        assert_int_equal(kube_cron_parse(view_str(schedule), &cron, NULL), 0);
        has = walk(&cron, zone, after, now, &expected);
        assert_int_equal(cronjob_time_last(&cron, zone, after, now, &last, &many), has);
        if (last != expected) {
            fail_msg("%s after %lld until %lld: %lld instead of %lld", schedule, (long long)after,
                     (long long)now, (long long)last, (long long)expected);
        }
        kube_cron_fini(&cron);
    }
    kube_zone_close(zone);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(index_texts),
        cmocka_unit_test(index_sets),
        cmocka_unit_test(last_times),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
