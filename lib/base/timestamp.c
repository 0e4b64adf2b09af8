#include "base/timestamp.h"

#include <stddef.h>
#include <time.h>

static bool timestamp_digit(const struct timestamp_scan *s, size_t ahead)
{
    return (size_t)(s->end - s->at) > ahead && s->at[ahead] >= '0' && s->at[ahead] <= '9';
}

static bool timestamp_literal(struct timestamp_scan *s, char c, const char *name)
{
    if (s->failed_as != NULL || s->at == s->end || *s->at != c) {
        s->failed_as = s->failed_as == NULL ? name : s->failed_as;
        return false;
    }
    s->at++;
    return true;
}

/* From `least` to `most` digits, the number within its range. */
static int timestamp_number(struct timestamp_scan *s, size_t least, size_t most, const char *name)
{
    size_t n = 0;
    int value = 0;

    if (s->failed_as != NULL || s->out_of_range != NULL) {
        return 0;
    }
    while (n < most && timestamp_digit(s, n)) {
        value = value * 10 + (s->at[n++] - '0');
    }
    if (n < least) {
        s->failed_as = name;
        return 0;
    }
    s->at += n;
    return value;
}

static void timestamp_range(struct timestamp_scan *s, bool fits, const char *name)
{
    if (!fits && s->failed_as == NULL && s->out_of_range == NULL) {
        s->out_of_range = name;
    }
}

/* Digits after a point, the tenth and later ones dropped. */
static int32_t timestamp_fraction(struct timestamp_scan *s, bool micro)
{
    int32_t nanos = 0;
    size_t n = 0;

    if (s->failed_as != NULL || s->out_of_range != NULL) {
        return 0;
    }
    if (micro) {
        for (n = 1; n <= 6 && timestamp_digit(s, n); n++) {
        }
        if (s->at == s->end || (*s->at != '.' && *s->at != ',') || n != 7 ||
            timestamp_digit(s, 7)) {
            s->failed_as = ".000000";
            return 0;
        }
        n = 0;
    } else if (s->at == s->end || (*s->at != '.' && *s->at != ',') || !timestamp_digit(s, 1)) {
        return 0;
    }
    for (s->at++; timestamp_digit(s, 0); s->at++, n++) {
        nanos = n < 9 ? nanos * 10 + (*s->at - '0') : nanos;
    }
    for (; n < 9; n++) {
        nanos *= 10;
    }
    return nanos;
}

/* "Z" or a sign, hours and minutes; in seconds east of Greenwich. */
static int timestamp_offset(struct timestamp_scan *s)
{
    const char *name = "Z07:00";
    const char *before = s->at;
    int hours;
    int minutes;
    int sign;

    if (s->failed_as != NULL || s->out_of_range != NULL) {
        return 0;
    }
    if (s->at < s->end && *s->at == 'Z') {
        s->at++;
        return 0;
    }
    if (s->at == s->end || (*s->at != '+' && *s->at != '-')) {
        s->failed_as = name;
        return 0;
    }
    sign = *s->at++ == '-' ? -1 : 1;
    hours = timestamp_number(s, 2, 2, name);
    (void)timestamp_literal(s, ':', name); /* Remembered in the scan. */
    minutes = timestamp_number(s, 2, 2, name);
    if (s->failed_as != NULL) {
        s->at = before;
    }
    timestamp_range(s, hours <= 24, "time zone offset hour");
    timestamp_range(s, minutes <= 60, "time zone offset minute");
    return sign * (hours * 3600 + minutes * 60);
}

static int timestamp_days(int year, int month)
{
    static const int days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

    if (month == 2 && year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)) {
        return 29;
    }
    return month >= 1 && month <= 12 ? days[month - 1] : 0;
}

enum { DAY_OF_1970 = 865566, DAY_S = 86400, YEAR_MAX = 9999 };

/* Since 1970. Years begin in March here, so leap days are last, and are moved by one cycle of 400,
 * so none is negative. */
static int64_t timestamp_day_number(int year, int month, int day)
{
    int years = year + 400 - (month < 3);

    return years * 365 + years / 4 - years / 100 + years / 400 + ((month + 9) % 12 * 153 + 2) / 5 +
           day - DAY_OF_1970;
}

bool timestamp_join(const struct tm *parts, int64_t *ret_seconds)
{
    int year;
    int month = parts->tm_mon + 1;

    if (parts->tm_year < -1900 || parts->tm_year > YEAR_MAX - 1900) {
        return false;
    }
    year = parts->tm_year + 1900;
    if (parts->tm_mday < 1 || parts->tm_mday > timestamp_days(year, month)) {
        return false;
    }
    *ret_seconds = timestamp_day_number(year, month, parts->tm_mday) * DAY_S +
                   ((int64_t)parts->tm_hour * 60 + parts->tm_min) * 60 + parts->tm_sec;
    return true;
}

bool timestamp_split(int64_t seconds, struct tm *ret_parts)
{
    int64_t first = timestamp_day_number(0, 1, 1);
    int64_t day;
    int second;
    int year;
    int month;

    if (seconds < first * DAY_S || seconds >= timestamp_day_number(YEAR_MAX + 1, 1, 1) * DAY_S) {
        return false;
    }
    day = first + (seconds - first * DAY_S) / DAY_S;
    second = (int)(seconds - day * DAY_S);
    /* Both estimates are right, or one too high. */
    year = (int)((day - first + 2) * 400 / 146097);
    year -= timestamp_day_number(year, 1, 1) > day;
    month = (int)(day - timestamp_day_number(year, 1, 1)) / 29 + 1;
    month -= month > 12 || timestamp_day_number(year, month, 1) > day;
    *ret_parts = (struct tm){.tm_year = year - 1900,
                             .tm_mon = month - 1,
                             .tm_mday = (int)(day - timestamp_day_number(year, month, 1)) + 1,
                             .tm_hour = second / 3600,
                             .tm_min = second / 60 % 60,
                             .tm_sec = second % 60};
    return true;
}

static void timestamp_scan_all(struct timestamp_scan *s, bool micro, struct timestamp *ret_time)
{
    struct tm tm = {0};
    int year = timestamp_number(s, 4, 4, "2006");
    int offset;

    (void)timestamp_literal(s, '-', "-"); /* Each failure is remembered in the scan. */
    tm.tm_mon = timestamp_number(s, 2, 2, "01");
    timestamp_range(s, tm.tm_mon >= 1 && tm.tm_mon <= 12, "month");
    (void)timestamp_literal(s, '-', "-");
    tm.tm_mday = timestamp_number(s, 2, 2, "02");
    (void)timestamp_literal(s, 'T', "T");
    tm.tm_hour = timestamp_number(s, 1, 2, "15");
    timestamp_range(s, tm.tm_hour < 24, "hour");
    (void)timestamp_literal(s, ':', ":");
    tm.tm_min = timestamp_number(s, 2, 2, "04");
    timestamp_range(s, tm.tm_min < 60, "minute");
    (void)timestamp_literal(s, ':', ":");
    tm.tm_sec = timestamp_number(s, 2, 2, "05");
    timestamp_range(s, tm.tm_sec < 60, "second");
    ret_time->nanos = timestamp_fraction(s, micro);
    offset = timestamp_offset(s);
    if (s->failed_as == NULL && s->out_of_range == NULL && s->at == s->end) {
        timestamp_range(s, tm.tm_mday >= 1 && tm.tm_mday <= timestamp_days(year, tm.tm_mon), "day");
    }
    ret_time->seconds =
        ((timestamp_day_number(year, tm.tm_mon, tm.tm_mday) * 24 + tm.tm_hour) * 60 + tm.tm_min) *
            60 +
        tm.tm_sec - offset;
    ret_time->offset = offset;
}

bool timestamp_parse(struct kvs_view text,
                     bool is_micro,
                     struct timestamp *ret_time,
                     struct timestamp_scan *scan)
{
    const char *at = text.len > 0 ? text.data : "";
    struct timestamp t = {0};

    *scan = (struct timestamp_scan){.at = at, .end = at + text.len};
    timestamp_scan_all(scan, is_micro, &t);
    if (scan->failed_as != NULL || scan->out_of_range != NULL || scan->at != scan->end) {
        return false;
    }
    *ret_time = t;
    return true;
}
