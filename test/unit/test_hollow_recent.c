/* Events that simulated kubelets told lately: counted up while they are remembered, and the one
 * told longest ago forgotten first. */
#include <stdlib.h>

#include "../../server/hollow-nodes/recent.h"
#include "test_base.h"

static struct recents *fresh(void)
{
    struct recents *r = calloc(1, sizeof *r);

    assert_non_null(r);
    recents_init(r);
    return r;
}

static void leave(struct recents *r)
{
    recents_fini(r);
    free(r);
}

static struct recent *tell(struct recents *r, uint64_t hash, int64_t now_ms)
{
    struct recent *recent = recents_find(r, hash, now_ms - 1000);

    if (recent != NULL) {
        recents_again(r, recent, now_ms);
    } else {
        recent = recents_add(r, hash, now_ms, hash);
    }
    return recent;
}

TEST(others_do_not_displace_it)
{
    struct recents *r = fresh();

    (void)tell(r, 1, 0);
    /* Hashes that any table of RECENT_MAX places would put together. */
    for (uint64_t i = 1; i < RECENT_MAX; i++) {
        (void)tell(r, 1 + i * RECENT_MAX, 1);
    }
    assert_int_equal(tell(r, 1, 2)->count, 2);
    leave(r);
}

TEST(the_oldest_is_forgotten)
{
    struct recents *r = fresh();

    for (uint64_t i = 0; i < RECENT_MAX; i++) {
        (void)tell(r, i, 0);
    }
    assert_int_equal(tell(r, 0, 1)->count, 2); /* now 1 is the oldest */
    (void)tell(r, RECENT_MAX, 1);
    assert_non_null(recents_find(r, 0, 0));
    assert_null(recents_find(r, 1, 0));
    assert_non_null(recents_find(r, 2, 0));
    leave(r);
}

TEST(time_makes_a_new_one)
{
    struct recents *r = fresh();
    struct recent *recent;

    (void)tell(r, 7, 0);
    assert_int_equal(tell(r, 7, 1000)->count, 2);
    recent = tell(r, 7, 2001);
    assert_int_equal(recent->count, 1);
    assert_int_equal(recent->first_ms, 2001);
    assert_int_equal(r->n_used, 1);
    leave(r);
}
