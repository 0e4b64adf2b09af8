/* The sizes of replica sets in a rolling update, whatever the order in which controllers and
 * kubelets get to work: never more pods than wanted and surge, never fewer available than the
 * update allows, and an end. */
#include "kube/control/controllers/workloads/rolling.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/attr.h"
#include "base/rand.h"

enum { SETS = 4, STEPS_MAX = 20000 };

/* A replica set with its pods: what is, beside what the deployment knows of it. */
struct set {
    struct rolling_set seen;
    int64_t pods;
    int64_t ready;
};

struct rollout {
    struct rng rng;
    struct set sets[SETS]; /* the last one is the current */
    struct rolling_set *old[SETS];
    struct rolling rolling;
    int64_t floor; /* of available pods: what there was, if that was less than is allowed */
};

static void rollout_begin(struct rollout *r, uint64_t seed, int64_t n, int64_t surge, int64_t off)
{
    *r = (struct rollout){.floor = n - off};
    rng_init(&r->rng, seed);
    r->rolling = (struct rolling){.wanted = n,
                                  .surge = surge,
                                  .unavailable = off,
                                  .old = r->old,
                                  .n_old = SETS - 1,
                                  .current = &r->sets[SETS - 1].seen};
    for (size_t i = 0; i < SETS; i++) {
        r->sets[i].seen.age = i;
        if (i < SETS - 1) {
            r->old[i] = &r->sets[i].seen;
        }
    }
    r->sets[0].seen = (struct rolling_set){.size = n, .available = n};
    r->sets[0].pods = n;
    r->sets[0].ready = n;
}

static void deployment_acts(struct rollout *r)
{
    int64_t next = rolling_next_size(&r->rolling);

    if (next != r->rolling.current->size) {
        r->rolling.current->size = next;
    } else {
        (void)rolling_shrink(&r->rolling);
    }
}

/* Pods that are not ready go first. */
static void replicaset_acts(struct set *set)
{
    set->pods = set->seen.size;
    set->ready = set->ready < set->pods ? set->ready : set->pods;
}

static void anybody_acts(struct rollout *r)
{
    struct set *set = &r->sets[rng_below(&r->rng, SETS)];

    switch (rng_below(&r->rng, 4)) {
    case 0:
        deployment_acts(r);
        break;
    case 1:
        replicaset_acts(set);
        break;
    case 2:
        set->ready += set->ready < set->pods;
        break;
    default:
        set->seen.available = set->ready;
        break;
    }
}

static int64_t rollout_check(const struct rollout *r)
{
    int64_t size = 0;
    int64_t ready = 0;

    for (size_t i = 0; i < SETS; i++) {
        assert_true(r->sets[i].seen.size >= 0);
        size += r->sets[i].seen.size;
        /* Pods that are about to go are as good as gone. */
        ready += r->sets[i].ready < r->sets[i].seen.size ? r->sets[i].ready : r->sets[i].seen.size;
    }
    if (size > r->rolling.wanted + r->rolling.surge || ready < r->floor) {
        fail_msg("%lld wanted, +%lld -%lld: %lld pods, %lld of them ready",
                 (long long)r->rolling.wanted, (long long)r->rolling.surge,
                 (long long)r->rolling.unavailable, (long long)size, (long long)ready);
    }
    return ready;
}

static bool rollout_is_done(const struct rollout *r)
{
    return r->sets[SETS - 1].ready == r->rolling.wanted && r->sets[0].pods == 0 &&
           r->sets[1].pods == 0 && r->sets[2].pods == 0;
}

static void rollout_run(struct rollout *r)
{
    for (int i = 0; i < STEPS_MAX; i++) {
        if (rollout_is_done(r)) {
            return;
        }
        anybody_acts(r);
        (void)rollout_check(r);
    }
    fail_msg("%lld wanted, +%lld -%lld: no end", (long long)r->rolling.wanted,
             (long long)r->rolling.surge, (long long)r->rolling.unavailable);
}

static void stays_within_limits(void **state)
{
    struct rollout r;
    uint64_t seed = 0;

    (void)state;
    for (int64_t n = 1; n <= 20; n++) {
        for (int64_t surge = 0; surge <= n; surge++) {
            for (int64_t off = surge == 0 ? 1 : 0; off <= n; off++) {
                rollout_begin(&r, seed++, n, surge, off);
                rollout_run(&r);
            }
        }
    }
}

/* Another template comes while the last one is still on its way: its set is an old one now. */
static void changes_its_mind(void **state)
{
    struct rollout r;

    (void)state;
    for (uint64_t seed = 0; seed < 2000; seed++) {
        int64_t n = 1 + (int64_t)(seed % 20);
        int64_t off = (int64_t)(seed / 20 % 3) % n;

        rollout_begin(&r, seed, n, off == 0 ? 1 : (int64_t)(seed % 4), off);
        for (size_t current = 1; current < SETS; current++) {
            r.rolling.current = &r.sets[current].seen;
            r.rolling.n_old = 0;
            for (size_t i = 0; i < SETS; i++) {
                if (i != current) {
                    r.old[r.rolling.n_old++] = &r.sets[i].seen;
                }
            }
            for (uint64_t steps = rng_below(&r.rng, 60); steps > 0; steps--) {
                anybody_acts(&r);
                (void)rollout_check(&r);
            }
        }
        rollout_run(&r);
    }
}

/* --- steps, one by one ------------------------------------------------------------------------ */

static void grows_as_the_surge_allows(void **state)
{
    static const struct {
        int64_t wanted;
        int64_t surge;
        int64_t old;
        int64_t current;
        int64_t next;
    } cases[] = {
        {10, 0, 10, 0, 0}, {10, 2, 10, 0, 2},  {10, 2, 5, 0, 7},    {10, 2, 10, 2, 2},
        {10, 2, 0, 0, 10}, {10, 2, 0, 12, 10}, {1, 1, 1, 0, 1},     {0, 0, 3, 0, 0},
        {10, 5, 2, 8, 10}, {10, 0, 12, 0, 0},  {10, 10, 10, 0, 10},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rolling_set old = {.size = cases[i].old};
        struct rolling_set current = {.size = cases[i].current};
        struct rolling_set *olds[] = {&old};
        const struct rolling r = {.wanted = cases[i].wanted,
                                  .surge = cases[i].surge,
                                  .old = olds,
                                  .n_old = 1,
                                  .current = &current};

        assert_int_equal(rolling_next_size(&r), cases[i].next);
    }
}

static void shrinks_what_nobody_misses(void **state)
{
    static const struct {
        int64_t wanted;
        int64_t unavailable;
        struct rolling_set old[2]; /* size, available */
        struct rolling_set current;
        int64_t left[2];
    } cases[] = {
        {10, 0, {{10, 10, 0, 0}, {0, 0, 0, 0}}, {0, 0, 0, 0}, {10, 0}},
        {10, 2, {{10, 10, 0, 0}, {0, 0, 0, 0}}, {0, 0, 0, 0}, {8, 0}},
        {10, 2, {{10, 8, 0, 0}, {0, 0, 0, 0}}, {0, 0, 0, 0}, {8, 0}},
        {10, 2, {{10, 10, 0, 0}, {0, 0, 0, 0}}, {2, 0, 0, 0}, {8, 0}},
        {10, 2, {{8, 8, 0, 0}, {0, 0, 0, 0}}, {4, 2, 0, 0}, {6, 0}},
        {10, 2, {{8, 8, 0, 0}, {0, 0, 0, 0}}, {4, 0, 0, 0}, {8, 0}},
        {10, 0, {{10, 0, 0, 0}, {0, 0, 0, 0}}, {0, 0, 0, 0}, {10, 0}},
        {10, 5, {{5, 5, 0, 0}, {5, 5, 0, 0}}, {0, 0, 0, 0}, {0, 5}},
        {10, 5, {{5, 5, 0, 0}, {5, 0, 0, 0}}, {0, 0, 0, 0}, {5, 0}},
        {10, 3, {{5, 2, 0, 0}, {5, 5, 0, 0}}, {0, 0, 0, 0}, {2, 5}},
        {10, 0, {{0, 0, 0, 0}, {3, 3, 0, 0}}, {10, 10, 0, 0}, {0, 0}},
        /* A status that is late: those two are about to go. */
        {10, 2, {{8, 10, 0, 0}, {0, 0, 0, 0}}, {4, 4, 0, 0}, {4, 0}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rolling_set a = cases[i].old[0];
        struct rolling_set b = cases[i].old[1];
        struct rolling_set current = cases[i].current;
        struct rolling_set *olds[] = {&a, &b};
        struct rolling r = {.wanted = cases[i].wanted,
                            .unavailable = cases[i].unavailable,
                            .old = olds,
                            .n_old = 2,
                            .current = &current};
        bool changed = rolling_shrink(&r);

        if (a.size != cases[i].left[0] || b.size != cases[i].left[1]) {
            fail_msg("case %zu: %lld, %lld", i, (long long)a.size, (long long)b.size);
        }
        assert_int_equal(changed, a.size != cases[i].old[0].size || b.size != cases[i].old[1].size);
    }
}

/* Sizes of three sets, oldest first, before and after a change of `wanted`. */
static void spreads_a_difference(void **state)
{
    static const struct {
        int64_t wanted;
        int64_t surge;
        int64_t scale;
        int64_t before[3];
        int64_t after[3];
    } cases[] = {
        {12, 0, 10, {0, 5, 5}, {0, 6, 6}},    {8, 0, 10, {0, 5, 5}, {0, 4, 4}},
        {10, 0, 10, {0, 5, 5}, {0, 5, 5}},    {20, 0, 10, {0, 8, 2}, {0, 16, 4}},
        {5, 0, 10, {0, 8, 2}, {0, 4, 1}},     {0, 3, 10, {4, 4, 2}, {0, 0, 0}},
        {13, 0, 10, {3, 3, 4}, {4, 4, 5}},    {15, 3, 12, {4, 4, 4}, {6, 6, 6}},
        {11, 0, 10, {3, 3, 4}, {3, 3, 5}},    {1, 0, 2, {0, 1, 1}, {0, 0, 1}},
        {100, 0, 3, {1, 1, 1}, {33, 33, 34}}, {7, 0, 10, {1, 1, 8}, {1, 1, 5}},
    };

    (void)state;
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct rolling_set sets[3];
        struct rolling_set *active[3];
        const struct rolling r = {.wanted = cases[i].wanted, .surge = cases[i].surge};
        size_t n = 0;

        for (size_t j = 0; j < 3; j++) {
            sets[j] =
                (struct rolling_set){.size = cases[i].before[j], .scale = cases[i].scale, .age = j};
            if (sets[j].size > 0) {
                active[n++] = &sets[j];
            }
        }
        rolling_spread(&r, active, n, 0);
        for (size_t j = 0; j < 3; j++) {
            if (sets[j].size != cases[i].after[j]) {
                fail_msg("case %zu: %lld, %lld, %lld", i, (long long)sets[0].size,
                         (long long)sets[1].size, (long long)sets[2].size);
            }
        }
    }
}

static void spreads_the_largest_sizes(void **state)
{
    const struct rolling r = {.wanted = INT32_MAX, .surge = INT32_MAX};
    struct rolling_set large = {.size = INT32_MAX, .scale = 1};
    struct rolling_set small = {.size = 1, .scale = INT64_MAX, .age = 1};
    struct rolling_set *sets[] = {&large, &small};

    (void)state;
    rolling_spread(&r, sets, 2, 0);
    assert_int_equal(large.size, INT32_MAX);
    assert_int_equal(small.size, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stays_within_limits),       cmocka_unit_test(changes_its_mind),
        cmocka_unit_test(grows_as_the_surge_allows), cmocka_unit_test(shrinks_what_nobody_misses),
        cmocka_unit_test(spreads_a_difference),      cmocka_unit_test(spreads_the_largest_sizes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
