/* Points in time as text in the form of RFC 3339, read as Go's time.Parse reads them. Pure; any
 * thread. */
#ifndef BASE_TIMESTAMP_H
#define BASE_TIMESTAMP_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#include "base/attr.h"
#include "kvstore/types.h"

struct timestamp {
    int64_t seconds; /* since 1970 in UTC */
    int32_t nanos;   /* 0 to 999,999,999 */
    int32_t offset;  /* seconds east of Greenwich, as the text had it */
};

/* A text being parsed, element by element of Go's layout. After a failure it says why: one of the
 * names is set, or text is left between `at` and `end`. */
struct timestamp_scan {
    const char *at;
    const char *end;
    const char *failed_as;    /* element that did not match; the text from `at` did not */
    const char *out_of_range; /* element that was too large */
};

/* Any fraction, or one of six digits if `is_micro`; any offset. `scan` borrows `text`. */
KVS_MUST_USE bool timestamp_parse(struct kvs_view text,
                                  bool is_micro,
                                  struct timestamp *ret_time,
                                  struct timestamp_scan *scan);

/* These two are like timegm and gmtime_r for the years 0 to 9999, but take no lock. They use only
 * the date and the time of day. False: that month has no such day, or the year is out of range. */
KVS_MUST_USE bool timestamp_join(const struct tm *parts, int64_t *ret_seconds);
KVS_MUST_USE bool timestamp_split(int64_t seconds, struct tm *ret_parts);

#endif
