/* When a cron job has to run: the schedule, seen from a moment. */
#ifndef KUBE_CONTROLLERS_CRONJOB_TIME_H
#define KUBE_CONTROLLERS_CRONJOB_TIME_H

#include <stdbool.h>
#include <stdint.h>

#include "kube/object/text/cron.h"

/* Finds the last time of the schedule in (after, now], in seconds since 1970. False if there is
 * none. `ret_missed_many`: there are more than a hundred. */
bool cronjob_time_last(const struct kube_cron *cron,
                       const struct kube_zone *zone,
                       int64_t after,
                       int64_t now,
                       int64_t *ret_last,
                       bool *ret_missed_many);

enum { CRONJOB_TIME_TEXT_MAX = 64 };

/* "2026-01-01T01:00:00+01:00": as the zone's clocks show it. */
void cronjob_time_print(const struct kube_zone *zone,
                        int64_t seconds,
                        char ret_text[CRONJOB_TIME_TEXT_MAX]);

#endif
