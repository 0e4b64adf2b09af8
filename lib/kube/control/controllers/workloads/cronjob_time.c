#include "kube/control/controllers/workloads/cronjob_time.h"

#include <stdio.h>
#include <stdlib.h>

#include "kube/object/text/timestamp.h"

enum { MISSED_MAX = 100 };

/* INT64_MAX if it never comes. */
static int64_t next_after(const struct kube_cron *cron, const struct kube_zone *zone, int64_t after)
{
    int64_t next;

    return kube_cron_next(cron, zone, after, &next) == 0 ? next : INT64_MAX;
}

/* The last time up to `now`, when `first` is one: where nothing follows any more. A schedule may
 * have been asleep for years, so it is searched for, not walked to. */
static int64_t
last_until(const struct kube_cron *cron, const struct kube_zone *zone, int64_t first, int64_t now)
{
    int64_t low = first;
    int64_t high = now;

    if (cron->every_seconds > 0) {
        return first + (now - first) / cron->every_seconds * cron->every_seconds;
    }
    while (low < high) {
        int64_t middle = low + (high - low) / 2;

        if (next_after(cron, zone, middle) > now) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

bool cronjob_time_last(const struct kube_cron *cron,
                       const struct kube_zone *zone,
                       int64_t after,
                       int64_t now,
                       int64_t *ret_last,
                       bool *ret_missed_many)
{
    int64_t first = next_after(cron, zone, after);
    int64_t at = first;
    int missed = 0;

    if (first > now) {
        return false;
    }
    while (at <= now && missed <= MISSED_MAX) {
        missed++;
        at = next_after(cron, zone, at);
    }
    *ret_missed_many = missed > MISSED_MAX;
    *ret_last = last_until(cron, zone, first, now);
    return true;
}

void cronjob_time_print(const struct kube_zone *zone,
                        int64_t seconds,
                        char ret_text[CRONJOB_TIME_TEXT_MAX])
{
    int32_t offset = kube_zone_offset(zone, seconds);
    char text[KUBE_TIME_TEXT_MAX];
    size_t len = kube_time_print((struct kube_time){.seconds = seconds + offset}, text);
    int minutes = abs(offset) / 60;

    if (offset == 0) {
        (void)snprintf(ret_text, CRONJOB_TIME_TEXT_MAX, "%s", text);
    } else {
        (void)snprintf(ret_text, CRONJOB_TIME_TEXT_MAX, "%.*s%c%02d:%02d", (int)len - 1, text,
                       offset < 0 ? '-' : '+', minutes / 60, minutes % 60);
    }
}
