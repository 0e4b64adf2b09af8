/* Trails that began at different entries give the same digests, as long as they keep them. */
#include "node/trail.h"
#include "test_base.h"

enum { REACH = TRAIL_MARKS * TRAIL_STRIDE, END = 2 * REACH + 77 };

static struct trail early;
static struct trail late;

static void fill(struct trail *t, uint64_t base, uint64_t last, uint64_t wrong)
{
    trail_begin(t, base, base);
    for (uint64_t index = base + 1; index <= last; index++) {
        trail_add(t, index == wrong, index);
    }
}

static uint64_t digest(const struct trail *t, uint64_t from, uint64_t to)
{
    return trail_at(t, to)->sum - trail_at(t, from)->sum;
}

TEST(an_overwritten_mark_is_never_returned)
{
    unsigned kept = 0;

    fill(&early, 3, END, 0);
    for (uint64_t index = 0; index <= END; index++) {
        uint64_t next = trail_next(&early, index);
        const struct trail_mark *mark = trail_at(&early, next);

        assert_true(next >= index && mark != NULL && mark->revision == next);
        kept += next == index;
    }
    assert_int_equal(kept, 2 * TRAIL_MARKS - TRAIL_MARKS / TRAIL_STRIDE);
    assert_null(trail_at(&early, END + 1));
}

TEST(digests_differ_only_in_the_range_with_another_outcome)
{
    fill(&early, 3, 20000, 0);
    fill(&late, 1000, 2100, 1537);
    assert_int_equal(trail_next(&late, 768), 1000);
    assert_int_equal(trail_next(&early, 1000), 1024);
    assert_true(digest(&early, 1024, 1536) == digest(&late, 1024, 1536));
    assert_true(digest(&early, 1536, 1792) != digest(&late, 1536, 1792));
    assert_true(digest(&early, 1792, 2048) == digest(&late, 1792, 2048));
}
