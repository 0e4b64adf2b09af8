/* Times as text, and the parts of a date. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/duration.h"
#include "base/timestamp.h"
#include "base/view.h"
#include "cel/library.h"
#include "cel/time_int.h"

enum {
    SECOND_NS = 1000000000,
    MILLISECOND_NS = 1000000,
    MINUTE = 60,
    HOUR = 3600,
};

/* ---- texts ---- */

bool time_is_valid(const struct cel_value *time)
{
    return time->u.integer >= -62135596800 && time->u.integer <= 253402300799;
}

bool time_read(struct kvs_view text, struct cel_value *ret_time)
{
    struct timestamp_scan scan;
    struct timestamp t;

    if (!timestamp_parse(text, false, &t, &scan)) {
        return false;
    }
    *ret_time = cel_timestamp(t.seconds, t.nanos);
    ret_time->u.time.offset = t.offset;
    return time_is_valid(ret_time);
}

/* A fraction of a second without the zeros at its end; nothing for 0. */
static size_t print_fraction(uint32_t nanos, char *to, size_t size)
{
    int digits = 9;

    if (nanos == 0) {
        return 0;
    }
    for (; nanos % 10 == 0; digits--) {
        nanos /= 10;
    }
    return (size_t)snprintf(to, size, ".%0*u", digits, nanos);
}

size_t time_print(const struct cel_value *time, char ret_text[NUMBER_TEXT_MAX])
{
    int offset = time->u.time.offset / MINUTE;
    time_t seconds = (time_t)time->u.time.seconds + time->u.time.offset;
    struct tm tm = {0};
    size_t n;

    (void)gmtime_r(&seconds, &tm); /* Such years have a calendar. */
    n = (size_t)snprintf(ret_text, NUMBER_TEXT_MAX, "%04d-%02d-%02dT%02d:%02d:%02d",
                         tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min,
                         tm.tm_sec);
    n += print_fraction((uint32_t)time->nanos, ret_text + n, NUMBER_TEXT_MAX - n);
    if (offset == 0) {
        memcpy(ret_text + n, "Z", 2);
        return n + 1;
    }
    return n + (size_t)snprintf(ret_text + n, NUMBER_TEXT_MAX - n, "%c%02d:%02d",
                                offset < 0 ? '-' : '+', abs(offset) / 60, abs(offset) % 60);
}

bool time_read_duration(struct kvs_view text, int64_t *ret_ns)
{
    struct kvs_view unit;

    return duration_parse(text, ret_ns, &unit) == DURATION_OK;
}

size_t time_print_duration(int64_t ns, char ret_text[NUMBER_TEXT_MAX])
{
    uint64_t left = ns < 0 ? 0 - (uint64_t)ns : (uint64_t)ns;
    size_t n = (size_t)snprintf(ret_text, NUMBER_TEXT_MAX, "%s%llu", ns < 0 ? "-" : "",
                                (unsigned long long)(left / SECOND_NS));

    n += print_fraction((uint32_t)(left % SECOND_NS), ret_text + n, NUMBER_TEXT_MAX - n);
    memcpy(ret_text + n, "s", 2);
    return n + 1;
}

/* ---- parts of a date ---- */

/* "+02:00", "-8:00", "02:00"; false if it is no offset. */
static bool fixed_offset(struct kvs_view zone, int32_t *ret_offset)
{
    char text[8] = "";
    char *at = text;
    int sign = 1;
    long hours;
    long minutes;

    if (zone.len < 4 || zone.len > 6) {
        return false;
    }
    memcpy(text, zone.data, zone.len);
    if (*at == '+' || *at == '-') {
        sign = *at++ == '-' ? -1 : 1;
    }
    if (*at < '0' || *at > '9') {
        return false;
    }
    hours = strtol(at, &at, 10);
    if (*at != ':' || strlen(at) != 3 || at[1] < '0' || at[1] > '9') {
        return false;
    }
    minutes = strtol(at + 1, &at, 10);
    *ret_offset = (int32_t)(sign * (hours * HOUR + minutes * MINUTE));
    return *at == '\0' && hours < 24 && minutes < 60;
}

/* The calendar at a time, in UTC or in the zone that is the second argument. False, with the
 * reason, if there is no such zone. */
static bool calendar(struct cel_run *run,
                     const struct cel_value *args,
                     size_t n,
                     struct tm *ret_tm,
                     struct cel_value *ret_error)
{
    time_t seconds = (time_t)args[0].u.integer;
    int32_t offset = 0;

    if (n > 1) {
        struct kvs_view zone = args[1].u.text;

        if (zone.len > 0 && !view_equal_str(zone, "UTC") && !fixed_offset(zone, &offset) &&
            (run->zone == NULL || !run->zone(zone, seconds, &offset))) {
            *ret_error =
                cel_fail(run, "unknown time zone %.*s", (int)zone.len, (const char *)zone.data);
            return false;
        }
    }
    seconds += offset;
    memset(ret_tm, 0, sizeof *ret_tm);
    (void)gmtime_r(&seconds, ret_tm); /* Such years have a calendar. */
    return true;
}

static CEL_FUNCTION(get_year)
{
    struct cel_value error;
    struct tm tm;

    return calendar(run, args, n, &tm, &error) ? cel_int(tm.tm_year + 1900) : error;
}

static CEL_FUNCTION(get_month)
{
    struct cel_value error;
    struct tm tm;

    return calendar(run, args, n, &tm, &error) ? cel_int(tm.tm_mon) : error;
}

static CEL_FUNCTION(get_day_of_year)
{
    struct cel_value error;
    struct tm tm;

    return calendar(run, args, n, &tm, &error) ? cel_int(tm.tm_yday) : error;
}

/* From 0. */
static CEL_FUNCTION(get_day_of_month)
{
    struct cel_value error;
    struct tm tm;

    return calendar(run, args, n, &tm, &error) ? cel_int(tm.tm_mday - 1) : error;
}

/* From 1. */
static CEL_FUNCTION(get_date)
{
    struct cel_value error;
    struct tm tm;

    return calendar(run, args, n, &tm, &error) ? cel_int(tm.tm_mday) : error;
}

static CEL_FUNCTION(get_day_of_week)
{
    struct cel_value error;
    struct tm tm;

    return calendar(run, args, n, &tm, &error) ? cel_int(tm.tm_wday) : error;
}

/* Of a duration, these are the whole of it in that unit; of a time, what a clock shows. */

static CEL_FUNCTION(get_hours)
{
    struct cel_value error;
    struct tm tm;

    if (args[0].kind == CEL_DURATION) {
        return cel_int(args[0].u.integer / SECOND_NS / HOUR);
    }
    return calendar(run, args, n, &tm, &error) ? cel_int(tm.tm_hour) : error;
}

static CEL_FUNCTION(get_minutes)
{
    struct cel_value error;
    struct tm tm;

    if (args[0].kind == CEL_DURATION) {
        return cel_int(args[0].u.integer / SECOND_NS / MINUTE);
    }
    return calendar(run, args, n, &tm, &error) ? cel_int(tm.tm_min) : error;
}

static CEL_FUNCTION(get_seconds)
{
    struct cel_value error;
    struct tm tm;

    if (args[0].kind == CEL_DURATION) {
        return cel_int(args[0].u.integer / SECOND_NS);
    }
    return calendar(run, args, n, &tm, &error) ? cel_int(tm.tm_sec) : error;
}

static CEL_FUNCTION(get_milliseconds)
{
    struct cel_value error;
    struct tm tm;

    if (args[0].kind == CEL_DURATION) {
        return cel_int(args[0].u.integer / MILLISECOND_NS);
    }
    return calendar(run, args, n, &tm, &error) ? cel_int(args[0].nanos / MILLISECOND_NS) : error;
}

static const struct cel_function functions[] = {
    {"(timestamp).getFullYear() -> int", get_year, NULL, 0},
    {"(timestamp).getFullYear(string) -> int", get_year, NULL, 0},
    {"(timestamp).getMonth() -> int", get_month, NULL, 0},
    {"(timestamp).getMonth(string) -> int", get_month, NULL, 0},
    {"(timestamp).getDayOfYear() -> int", get_day_of_year, NULL, 0},
    {"(timestamp).getDayOfYear(string) -> int", get_day_of_year, NULL, 0},
    {"(timestamp).getDayOfMonth() -> int", get_day_of_month, NULL, 0},
    {"(timestamp).getDayOfMonth(string) -> int", get_day_of_month, NULL, 0},
    {"(timestamp).getDate() -> int", get_date, NULL, 0},
    {"(timestamp).getDate(string) -> int", get_date, NULL, 0},
    {"(timestamp).getDayOfWeek() -> int", get_day_of_week, NULL, 0},
    {"(timestamp).getDayOfWeek(string) -> int", get_day_of_week, NULL, 0},
    {"(timestamp).getHours() -> int", get_hours, NULL, 0},
    {"(timestamp).getHours(string) -> int", get_hours, NULL, 0},
    {"(duration).getHours() -> int", get_hours, NULL, 0},
    {"(timestamp).getMinutes() -> int", get_minutes, NULL, 0},
    {"(timestamp).getMinutes(string) -> int", get_minutes, NULL, 0},
    {"(duration).getMinutes() -> int", get_minutes, NULL, 0},
    {"(timestamp).getSeconds() -> int", get_seconds, NULL, 0},
    {"(timestamp).getSeconds(string) -> int", get_seconds, NULL, 0},
    {"(duration).getSeconds() -> int", get_seconds, NULL, 0},
    {"(timestamp).getMilliseconds() -> int", get_milliseconds, NULL, 0},
    {"(timestamp).getMilliseconds(string) -> int", get_milliseconds, NULL, 0},
    {"(duration).getMilliseconds() -> int", get_milliseconds, NULL, 0},
};

const struct cel_library cel_times = {functions, ARRAY_LEN(functions)};
