#include "kube/object/text/duration.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/duration.h"
#include "base/view.h"
#include "kube/object/text/quote.h"

#define DURATION_US     INT64_C(1000)
#define DURATION_MS     (1000 * DURATION_US)
#define DURATION_SECOND (1000 * DURATION_MS)
#define DURATION_MINUTE (60 * DURATION_SECOND)
#define DURATION_HOUR   (60 * DURATION_MINUTE)

/* ---- Go's text, parsed ---- */

int kube_duration_parse(struct kvs_view text, int64_t *ret_ns, struct buf *why)
{
    static const char *const texts[] = {
        [DURATION_INVALID] = "time: invalid duration ",
        [DURATION_NO_UNIT] = "time: missing unit in duration ",
        [DURATION_UNKNOWN_UNIT] = "time: unknown unit ",
    };
    struct kvs_view unit;
    enum duration_fault fault = duration_parse(text, ret_ns, &unit);

    if (fault == DURATION_OK) {
        return 0;
    }
    if (why != NULL) {
        buf_append_str(why, texts[fault]);
        if (fault == DURATION_UNKNOWN_UNIT) {
            kube_quote(why, unit);
            buf_append_str(why, " in duration ");
        }
        kube_quote(why, text);
    }
    return KVS_E_INVALID;
}

/* ---- Go's text, printed ---- */

/* `value` / `unit` with the fraction's trailing zeros dropped. */
static size_t duration_fraction(char *text, size_t size, uint64_t value, uint64_t unit)
{
    size_t n;
    uint64_t rest = value % unit;
    int digits = 0;

    for (uint64_t u = unit; u > 1; u /= 10) {
        digits++;
    }
    while (digits > 0 && rest % 10 == 0) {
        rest /= 10;
        digits--;
    }
    n = (size_t)snprintf(text, size, "%llu", (unsigned long long)(value / unit));
    if (digits > 0) {
        n += (size_t)snprintf(text + n, size - n, ".%0*llu", digits, (unsigned long long)rest);
    }
    return n;
}

static size_t duration_append(char *text, size_t n, const char *suffix)
{
    size_t len = strlen(suffix);

    kvs_assert(n + len < KUBE_DURATION_TEXT_MAX);
    memcpy(text + n, suffix, len + 1);
    return n + len;
}

size_t kube_duration_print(int64_t ns, char ret_text[KUBE_DURATION_TEXT_MAX])
{
    uint64_t left = ns < 0 ? 0 - (uint64_t)ns : (uint64_t)ns;
    size_t n = 0;
    size_t size = KUBE_DURATION_TEXT_MAX;

    if (ns == 0) {
        return duration_append(ret_text, 0, "0s");
    }
    if (ns < 0) {
        ret_text[n++] = '-';
    }
    if (left < (uint64_t)DURATION_SECOND) {
        uint64_t unit = left < (uint64_t)DURATION_US ? 1 : DURATION_US;

        unit = left < (uint64_t)DURATION_MS ? unit : (uint64_t)DURATION_MS;
        n += duration_fraction(ret_text + n, size - n, left, unit);
        return duration_append(ret_text, n, unit == 1 ? "ns" : unit == 1000 ? "\xc2\xb5s" : "ms");
    }
    if (left >= (uint64_t)DURATION_HOUR) {
        n += (size_t)snprintf(ret_text + n, size - n, "%lluh",
                              (unsigned long long)(left / DURATION_HOUR));
    }
    if (left >= (uint64_t)DURATION_MINUTE) {
        n += (size_t)snprintf(ret_text + n, size - n, "%dm", (int)(left / DURATION_MINUTE % 60));
    }
    n += duration_fraction(ret_text + n, size - n, left % DURATION_MINUTE, DURATION_SECOND);
    return duration_append(ret_text, n, "s");
}

/* ---- kubectl's ages ---- */

/* Each row of a table has an age, and snprintf would be the row's largest cost. */
static char *duration_part(char *to, int64_t n, char unit)
{
    kvs_assert(n >= 0 && n < 1000); /* 64 bits of nanoseconds are 292 years */
    if (n >= 100) {
        *to++ = (char)('0' + n / 100);
    }
    if (n >= 10) {
        *to++ = (char)('0' + n / 10 % 10);
    }
    *to++ = (char)('0' + n % 10);
    *to++ = unit;
    return to;
}

/* `a` with its unit and, unless it is zero, `b` with its own. */
static size_t duration_pair(char *text, int64_t a, char a_unit, int64_t b, char b_unit)
{
    char *end = duration_part(text, a, a_unit);

    end = b == 0 ? end : duration_part(end, b, b_unit);
    *end = '\0';
    return (size_t)(end - text);
}

/* What both kinds say about the future and about now; 0 if neither applies. */
static size_t duration_recent(int64_t ns, char *text)
{
    int64_t seconds = ns / DURATION_SECOND; /* towards zero */

    if (seconds < -1) {
        return duration_append(text, 0, "<invalid>");
    }
    return seconds < 0 ? duration_append(text, 0, "0s") : 0;
}

size_t kube_duration_human(int64_t ns, char ret_text[KUBE_DURATION_TEXT_MAX])
{
    int64_t seconds = ns / DURATION_SECOND;
    int64_t minutes = seconds / 60;
    int64_t hours = minutes / 60;
    int64_t days = hours / 24;
    size_t n = duration_recent(ns, ret_text);

    if (n > 0) {
        return n;
    }
    if (seconds < 120) {
        return duration_pair(ret_text, seconds, 's', 0, 0);
    }
    if (minutes < 10) {
        return duration_pair(ret_text, minutes, 'm', seconds % 60, 's');
    }
    if (minutes < 180) {
        return duration_pair(ret_text, minutes, 'm', 0, 0);
    }
    if (hours < 8) {
        return duration_pair(ret_text, hours, 'h', minutes % 60, 'm');
    }
    if (hours < 48) {
        return duration_pair(ret_text, hours, 'h', 0, 0);
    }
    if (days < 8) {
        return duration_pair(ret_text, days, 'd', hours % 24, 'h');
    }
    if (days < 365 * 2) {
        return duration_pair(ret_text, days, 'd', 0, 0);
    }
    return duration_pair(ret_text, days / 365, 'y', days < 365 * 8 ? days % 365 : 0, 'd');
}

size_t kube_duration_human_short(int64_t ns, char ret_text[KUBE_DURATION_TEXT_MAX])
{
    int64_t seconds = ns / DURATION_SECOND;
    int64_t hours = seconds / 3600;
    size_t n = duration_recent(ns, ret_text);

    if (n > 0) {
        return n;
    }
    if (seconds < 60) {
        return duration_pair(ret_text, seconds, 's', 0, 0);
    }
    if (seconds < 3600) {
        return duration_pair(ret_text, seconds / 60, 'm', 0, 0);
    }
    if (hours < 24) {
        return duration_pair(ret_text, hours, 'h', 0, 0);
    }
    return hours < 24 * 365 ? duration_pair(ret_text, hours / 24, 'd', 0, 0)
                            : duration_pair(ret_text, hours / 24 / 365, 'y', 0, 0);
}
