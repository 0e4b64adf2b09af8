/* Limits how fast a target scales: by its minimum and maximum, by policies ("at most 4 pods in 15
 * seconds") and by stabilization windows. Follows Kubernetes 1.32. Pure; the caller owns the
 * history. */
#ifndef KUBE_CONTROLLERS_AUTOSCALE_LIMIT_H
#define KUBE_CONTROLLERS_AUTOSCALE_LIMIT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"

/* A pod count with its time, in milliseconds since 1970. */
struct autoscale_mark {
    int64_t at_ms;
    int64_t pods;
};

struct autoscale_marks {
    struct autoscale_mark *items; /* oldest first */
    size_t n;
    size_t capacity;
};

/* The history of one autoscaler; initially zeroed. */
struct autoscale_memory {
    struct autoscale_marks wanted; /* by metrics, before any limit */
    struct autoscale_marks added;
    struct autoscale_marks removed;
};

void autoscale_memory_fini(struct autoscale_memory *m);

/* On the first sync, records the current count as a recommendation. */
void autoscale_begin(struct autoscale_memory *m, int64_t current, int64_t now_ms);

/* Records a scaling event. */
void autoscale_remember(struct autoscale_memory *m, int64_t from, int64_t to, int64_t at_ms);

enum autoscale_select {
    AUTOSCALE_MOST, /* the policy that allows the greatest change */
    AUTOSCALE_LEAST,
    AUTOSCALE_NONE,
};

struct autoscale_policy {
    bool is_percent;
    int64_t value;
    int64_t period_ms;
};

struct autoscale_rules {
    int64_t window_ms; /* stabilization window */
    enum autoscale_select select;
    const struct autoscale_policy *policies;
    size_t n;
};

struct autoscale_limits {
    int64_t min;
    int64_t max;
    bool has_rules; /* else: at most double, and scale down by `down.window_ms` */
    struct autoscale_rules up;
    struct autoscale_rules down;
};

/* The resulting count, with reasons and messages for the conditions. The strings are static. */
struct autoscale_verdict {
    int64_t replicas;
    const char *able_reason; /* AbleToScale, always True */
    const char *able_message;
    bool is_limited; /* ScalingLimited */
    const char *limit_reason;
    const char *limit_message;
};

/* Applies the limits to `wanted`, the metrics' recommendation, and records it. */
void autoscale_limit(struct autoscale_memory *m,
                     const struct autoscale_limits *limits,
                     int64_t current,
                     int64_t wanted,
                     int64_t now_ms,
                     struct autoscale_verdict *ret_verdict);

#endif
