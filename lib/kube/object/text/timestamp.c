#include "kube/object/text/timestamp.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/assert.h"
#include "base/timestamp.h"
#include "base/view.h"
#include "kube/object/text/quote.h"

#define TIMESTAMP_LAYOUT       "2006-01-02T15:04:05Z07:00"
#define TIMESTAMP_LAYOUT_MICRO "2006-01-02T15:04:05.000000Z07:00"

static void timestamp_explain(struct kvs_view text,
                              const struct timestamp_scan *s,
                              const char *layout,
                              struct buf *why)
{
    struct kvs_view rest = view_make(s->at, (size_t)(s->end - s->at));

    buf_append_str(why, "parsing time ");
    kube_quote(why, text);
    if (s->out_of_range != NULL) {
        buf_printf(why, ": %s out of range", s->out_of_range);
    } else if (s->failed_as != NULL) {
        buf_printf(why, " as \"%s\": cannot parse ", layout);
        kube_quote(why, rest);
        buf_printf(why, " as \"%s\"", s->failed_as);
    } else {
        buf_append_str(why, ": extra text: ");
        kube_quote(why, rest);
    }
}

static int parse(struct kvs_view text, bool is_micro, struct kube_time *ret_time, struct buf *why)
{
    struct timestamp_scan scan;
    struct timestamp t;

    if (!timestamp_parse(text, is_micro, &t, &scan)) {
        if (why != NULL) {
            timestamp_explain(text, &scan, is_micro ? TIMESTAMP_LAYOUT_MICRO : TIMESTAMP_LAYOUT,
                              why);
        }
        return KVS_E_INVALID;
    }
    *ret_time = (struct kube_time){t.seconds, t.nanos};
    return 0;
}

int kube_time_parse(struct kvs_view text, struct kube_time *ret_time, struct buf *why)
{
    return parse(text, false, ret_time, why);
}

int kube_time_parse_micro(struct kvs_view text, struct kube_time *ret_time, struct buf *why)
{
    return parse(text, true, ret_time, why);
}

/* Years beyond what libc's calendar holds do not come out of the parser. */
static size_t timestamp_date(int64_t seconds, char text[KUBE_TIME_TEXT_MAX])
{
    time_t at = (time_t)seconds;
    struct tm tm;
    int n = 4;

    if (timestamp_split(seconds, &tm)) {
        for (int year = tm.tm_year + 1900, i = n - 1; i >= 0; i--, year /= 10) {
            text[i] = (char)('0' + year % 10);
        }
    } else {
        if (gmtime_r(&at, &tm) == NULL) {
            tm = (struct tm){.tm_mday = 1};
        }
        n = snprintf(text, KUBE_TIME_TEXT_MAX, "%04d", tm.tm_year + 1900);
    }
    kvs_assert(n > 0 && n + 25 < KUBE_TIME_TEXT_MAX);
    for (size_t i = 0; i < 5; i++) {
        int part = (const int[]){tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec}[i];

        text[n++] = "--T::"[i];
        text[n++] = (char)('0' + part / 10);
        text[n++] = (char)('0' + part % 10);
    }
    return (size_t)n;
}

size_t kube_time_print(struct kube_time t, char ret_text[KUBE_TIME_TEXT_MAX])
{
    size_t n = timestamp_date(t.seconds, ret_text);

    memcpy(ret_text + n, "Z", 2);
    return n + 1;
}

size_t kube_time_print_micro(struct kube_time t, char ret_text[KUBE_TIME_TEXT_MAX])
{
    size_t n = timestamp_date(t.seconds, ret_text);
    unsigned micros = (unsigned)(t.nanos / 1000) % 1000000;

    kvs_assert(t.nanos >= 0);
    (void)snprintf(ret_text + n, KUBE_TIME_TEXT_MAX - n, ".%06uZ", micros); /* Room was checked. */
    return n + 8;
}
