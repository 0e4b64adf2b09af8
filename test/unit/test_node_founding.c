/* Of processes without data that see each other in part, at most one founds a cluster. */
#include "test_base.h"

#include "base/rand.h"
#include "node/founding.h"

enum { PROCESSES = 5, NEEDED = 3 };

static bool claims(uint64_t id, const uint64_t *answers, size_t n_answers, bool is_whole)
{
    struct founding f = {.id = id, .n_needed = NEEDED};

    founding_begin(&f, n_answers, is_whole);
    for (size_t i = 0; i < n_answers; i++) {
        assert_int_equal(f.step, FOUNDING_ASK);
        founding_answered(&f, answers[i], 1);
    }
    return f.step == FOUNDING_CLAIM;
}

static void test_who_is_a_candidate(void **state)
{
    (void)state;
    assert_true(claims(3, (uint64_t[]){7, 3, 5}, 3, true));
    assert_false(claims(3, (uint64_t[]){7, 3, 5}, 3, false));
    assert_false(claims(5, (uint64_t[]){7, 3, 5}, 3, true));
    assert_false(claims(1, (uint64_t[]){7, 3, 5}, 3, true)); /* it is not listed */
    assert_false(claims(3, (uint64_t[]){7, 3, 5, 0}, 4, true));
    assert_false(claims(3, (uint64_t[]){7, 3, 7}, 3, true));
}

struct process {
    struct founding founding; /* ids are places plus one */
    bool has_founded;
};

/* One question of a claim. A founder answers no more, so nobody who asks it can win. */
static void process_step(struct process *all, uint64_t id, struct rng *rng, uint64_t now_ms)
{
    struct founding *f = &all[id - 1].founding;
    struct process *asked;
    uint64_t other;

    if (f->step != FOUNDING_CLAIM) {
        f->id = id;
        f->n_needed = NEEDED;
        founding_begin(f, NEEDED, true);
        for (size_t i = 0; i < NEEDED; i++) {
            founding_answered(f, i == 0 ? id : 1 + rng_below(rng, PROCESSES), now_ms);
        }
        return;
    }
    other = f->others[f->at];
    asked = &all[other - 1];
    founding_answered(
        f, !asked->has_founded && founding_grant(&asked->founding, id, now_ms) ? other : 0, now_ms);
    all[id - 1].has_founded = f->step == FOUNDING_FOUND;
}

/* Any two views of three among five overlap. Whoever has granted a claim joins its winner before
 * the grant ends, so the run stops then. */
static void test_overlapping_views_have_one_founder(void **state)
{
    unsigned n_founded = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= 20000; seed++) {
        struct process all[PROCESSES] = {0};
        uint64_t end_ms = 120000;
        unsigned founders = 0;
        struct rng rng;

        rng_init(&rng, seed);
        for (uint64_t now_ms = 1; now_ms < end_ms; now_ms += rng_below(&rng, 400)) {
            uint64_t id = 1 + rng_below(&rng, PROCESSES);

            if (!all[id - 1].has_founded) {
                process_step(all, id, &rng, now_ms);
                founders += all[id - 1].has_founded;
                end_ms = all[id - 1].has_founded
                             ? all[id - 1].founding.claim_began_ms + FOUNDING_GRANT_MS
                             : end_ms;
            }
        }
        assert_in_range(founders, 0, 1);
        n_founded += founders;
    }
    assert_in_range(n_founded, 15000, 20000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_who_is_a_candidate),
        cmocka_unit_test(test_overlapping_views_have_one_founder),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
