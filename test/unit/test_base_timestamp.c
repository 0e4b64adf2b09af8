/* The calendar, against that of the C library. */
#include "base/timestamp.h"
#include "test_base.h"

#define FIRST_S INT64_C(-62167219200) /* of the year 0 */
#define END_S   INT64_C(253402300800) /* of the year 9999 */

TEST(test_every_day)
{
    for (int64_t day = FIRST_S; day < END_S; day += 86400) {
        time_t seconds = day + (day - FIRST_S) / 86400 % 86400;
        struct tm ours;
        struct tm theirs;
        int64_t back = 0;

        if (!timestamp_split(seconds, &ours) || gmtime_r(&seconds, &theirs) == NULL ||
            ours.tm_year != theirs.tm_year || ours.tm_mon != theirs.tm_mon ||
            ours.tm_mday != theirs.tm_mday || !timestamp_join(&ours, &back) || back != seconds ||
            ours.tm_hour != theirs.tm_hour || ours.tm_min != theirs.tm_min) {
            fail_msg("%lld", (long long)seconds);
        }
    }
}

TEST(test_what_is_no_date)
{
    struct tm parts;
    int64_t seconds;

    assert_false(timestamp_split(FIRST_S - 1, &parts));
    assert_false(timestamp_split(END_S, &parts));
    assert_false(timestamp_split(INT64_MIN, &parts));
    assert_false(
        timestamp_join(&(struct tm){.tm_year = 200, .tm_mon = 1, .tm_mday = 29}, &seconds));
    assert_false(timestamp_join(&(struct tm){.tm_year = 8100, .tm_mday = 1}, &seconds));
}
