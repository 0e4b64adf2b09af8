/* Computes the replica count for one metric from usage and target, conservatively for pods with
 * missing data. Follows "Algorithm details" of horizontal pod autoscaling in Kubernetes 1.32.
 * Pure. */
#ifndef KUBE_CONTROLLERS_AUTOSCALE_COUNT_H
#define KUBE_CONTROLLERS_AUTOSCALE_COUNT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* By how much a metric may be below or above its target, as a fraction, without scaling. */
struct autoscale_tolerance {
    double down;
    double up;
};

/* Amounts in thousandths, times in milliseconds since 1970; 0: unknown. */
struct autoscale_pod {
    int64_t request;
    int64_t used;
    int64_t measured_ms;
    int64_t window_ms; /* over which it was measured */
    int64_t started_ms;
    int64_t ready_since_ms; /* last transition of the Ready condition */
    bool has_used;
    bool knows_ready; /* it has a Ready condition */
    bool is_ready;
    bool is_pending;
    bool is_gone; /* deleted, or failed */
};

struct autoscale_target {
    int64_t percent;  /* of the pods' requests; 0: use `average` */
    int64_t average;  /* usage per pod */
    int64_t replicas; /* now */
    int64_t now_ms;
    bool is_cpu; /* CPU usage is higher during startup */
    struct autoscale_tolerance tolerance;
    int64_t cpu_initialization_ms;
    int64_t readiness_delay_ms;
};

enum autoscale_why {
    AUTOSCALE_COUNTED,
    AUTOSCALE_NO_PODS,
    AUTOSCALE_NO_USE,     /* no ready pod has metrics */
    AUTOSCALE_NO_REQUEST, /* the requests sum to zero */
};

struct autoscale_count {
    int64_t replicas;
    int64_t percent; /* utilization of the pods with metrics */
    int64_t average;
};

/* Rounds up to a whole number of pods, at most INT32_MAX. */
static inline int64_t autoscale_round_up(double pods)
{
    int64_t whole = pods >= INT32_MAX ? INT32_MAX : pods > 0 ? (int64_t)pods : 0;

    return whole + ((double)whole < pods && whole < INT32_MAX);
}

/* Sets `ret_count` only for AUTOSCALE_COUNTED. */
enum autoscale_why autoscale_count(const struct autoscale_target *t,
                                   const struct autoscale_pod *pods,
                                   size_t n,
                                   struct autoscale_count *ret_count);

/* A metric that is one value for all pods. */
struct autoscale_value {
    int64_t value;
    int64_t target;   /* above 0 */
    bool is_average;  /* the target is for each pod */
    int64_t replicas; /* spec.replicas */
    int64_t reported; /* status.replicas */
    int64_t ready;
    struct autoscale_tolerance tolerance;
};

int64_t autoscale_count_value(const struct autoscale_value *v);

#endif
