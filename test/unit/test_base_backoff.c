/* Doubling delays. */
#include "test_base.h"

#include "base/attr.h"
#include "base/backoff.h"

TEST(test_doubles_up_to_the_limit)
{
    static const uint32_t expected[] = {10, 20, 40, 75, 75};
    uint32_t delay = 0;

    for (size_t i = 0; i < ARRAY_LEN(expected); i++) {
        delay = backoff_next(delay, 10, 75);
        assert_int_equal(delay, expected[i]);
        assert_int_equal(backoff_after(i, 10, 75), expected[i]);
    }
    assert_int_equal(backoff_next(0, 10, 5), 5);
    assert_int_equal(backoff_next(1U << 31, 1, UINT32_MAX), UINT32_MAX);
    assert_int_equal(backoff_after(UINT64_MAX, 1, UINT32_MAX), UINT32_MAX);
}
