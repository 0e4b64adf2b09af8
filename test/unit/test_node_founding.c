/* Of processes without data that see each other in part, at most one founds a cluster. */
#include "test_base.h"

#include "base/rand.h"
#include "node/founding.h"

enum { PROCESSES = 5, NEEDED = 3 };

static void test_who_is_a_candidate(void **state)
{
    (void)state;
    assert_true(founding_is_candidate(3, (uint64_t[]){7, 3, 5}, 3, NEEDED));
    assert_false(founding_is_candidate(5, (uint64_t[]){7, 3, 5}, 3, NEEDED));
    assert_false(founding_is_candidate(1, (uint64_t[]){7, 3, 5}, 3, NEEDED)); /* it is not listed */
    assert_false(founding_is_candidate(3, (uint64_t[]){7, 3, 5, 0}, 4, NEEDED));
    assert_false(founding_is_candidate(3, (uint64_t[]){7, 3, 7}, 3, NEEDED));
}

struct process {
    struct founding_grant grant;
    uint64_t view[NEEDED]; /* ids are places plus one */
    size_t n_granted;      /* 0: it does not claim */
    uint64_t began_ms;
    bool has_founded;
};

/* One question of a claim. A founder answers no more, so nobody who asks it can win. */
static void process_step(struct process *all, uint64_t id, struct rng *rng, uint64_t now_ms)
{
    struct process *p = &all[id - 1];
    struct process *asked;

    if (p->n_granted == 0) {
        p->view[0] = id;
        for (size_t i = 1; i < NEEDED; i++) {
            p->view[i] = 1 + rng_below(rng, PROCESSES);
        }
        p->began_ms = now_ms;
        if (!founding_is_candidate(id, p->view, NEEDED, NEEDED)) {
            return;
        }
    }
    asked = &all[p->view[p->n_granted] - 1];
    p->n_granted =
        !asked->has_founded && founding_grant(&asked->grant, id, now_ms) ? p->n_granted + 1 : 0;
    if (p->n_granted == NEEDED) {
        p->has_founded = now_ms - p->began_ms < FOUNDING_CLAIM_MS;
        p->n_granted = 0;
    }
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
                end_ms =
                    all[id - 1].has_founded ? all[id - 1].began_ms + FOUNDING_GRANT_MS : end_ms;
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
