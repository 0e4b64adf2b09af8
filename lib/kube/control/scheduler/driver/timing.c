/* How long scheduling takes, in kube-scheduler's histograms. */
#include <stdio.h>

#include "base/attr.h"
#include "base/view.h"
#include "kube/control/scheduler/driver/driver_int.h"

enum { ATTEMPTS_MAX = 15, NS_PER_MS = 1000000 };

static const double short_seconds[] = {0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128,
                                       0.256, 0.512, 1.024, 2.048, 4.096, 8.192, 16.384};
static const double long_seconds[] = {0.01,   0.02,   0.04,   0.08,    0.16,    0.32,   0.64,
                                      1.28,   2.56,   5.12,   10.24,   20.48,   40.96,  81.92,
                                      163.84, 327.68, 655.36, 1310.72, 2621.44, 5242.88};

static const struct metrics_spec algorithm = {
    "scheduler_scheduling_algorithm_duration_seconds",
    "[ALPHA] Time to select a node or to find that none fits, in seconds.", short_seconds,
    ARRAY_LEN(short_seconds)};
static const struct metrics_spec attempts = {
    "scheduler_scheduling_attempt_duration_seconds",
    "[STABLE] Duration of one scheduling attempt, including the binding, in seconds.",
    short_seconds, ARRAY_LEN(short_seconds)};
static const struct metrics_spec pods = {
    "scheduler_pod_scheduling_sli_duration_seconds",
    "[BETA] Time from queueing a pod until it is bound, over all attempts, in seconds.",
    long_seconds, ARRAY_LEN(long_seconds)};

static double seconds_since(const struct sched_driver *d, uint64_t then_ns)
{
    return (double)(clock_ns(d->options.clock) - then_ns) / 1e9;
}

void driver_time_decision(struct sched_driver *d, const struct sched_decision *decision)
{
    if (decision->follows_prepare) {
        d->timing.attempt_ns = decision->history.tried_ms * NS_PER_MS;
    } else if (decision->outcome != SCHED_ASK) {
        metrics_family_add(&d->timing.algorithm, &algorithm, "",
                           seconds_since(d, d->timing.attempt_ns));
    }
}

void driver_time_attempt(struct sched_driver *d,
                         const struct sched_profile *profile,
                         const char *result,
                         uint64_t begun_ns)
{
    char name[METRICS_VALUE_BYTES];
    char labels[METRICS_VALUE_BYTES + 64];

    (void)snprintf(labels, sizeof labels, "profile=\"%s\",result=\"%s\"",
                   metrics_label_value(view_str(profile->name), name), result);
    metrics_family_add(&d->timing.attempts, &attempts, labels, seconds_since(d, begun_ns));
}

void driver_time_pod(struct sched_driver *d, const struct sched_history *history)
{
    bool is_many = history->attempts >= ATTEMPTS_MAX;
    char labels[32];

    if (history->attempts > 0) {
        (void)snprintf(labels, sizeof labels, "attempts=\"%u%s\"",
                       is_many ? ATTEMPTS_MAX : history->attempts, is_many ? "+" : "");
        metrics_family_add(&d->timing.pods, &pods, labels,
                           seconds_since(d, history->queued_ms * NS_PER_MS));
    }
}

void driver_timing_write(const struct driver_timing *t, struct buf *to)
{
    metrics_family_write(&t->algorithm, &algorithm, to);
    metrics_family_write(&t->attempts, &attempts, to);
    metrics_family_write(&t->pods, &pods, to);
}

void driver_timing_fini(struct driver_timing *t)
{
    metrics_family_fini(&t->algorithm);
    metrics_family_fini(&t->attempts);
    metrics_family_fini(&t->pods);
}
