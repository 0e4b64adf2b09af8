/* Statistics for /metrics and for seat allocation. */
#ifndef KUBE_FLOW_SERIES_H
#define KUBE_FLOW_SERIES_H

#include <stdint.h>

#include "base/list.h"
#include "kube/access/flow/flow.h"

enum { FLOW_SLOTS_MAX = 16 };

/* Upper bounds of a histogram's slots. One more slot counts the values above all of them. */
struct flow_bounds {
    size_t n;
    double at[FLOW_SLOTS_MAX - 1];
};

extern const struct flow_bounds flow_bounds_seconds, flow_bounds_length, flow_bounds_seats,
    flow_bounds_watchers, flow_bounds_seat_use, flow_bounds_request_use, flow_bounds_kind_use,
    flow_bounds_demand;

/* `slots` are not cumulative. `weight` is 1 for a sample; for a state, its duration in
 * nanoseconds. */
struct flow_histogram {
    uint64_t slots[FLOW_SLOTS_MAX];
    double sum;
    struct metrics_native *native; /* only of samples, as in Kubernetes */
};

void flow_observe(struct flow_histogram *h,
                  const struct flow_bounds *bounds,
                  double value,
                  uint64_t weight);
void flow_sample(struct flow_histogram *h, const struct flow_bounds *bounds, double value);

/* --- per schema and level --------------------------------------------------------------------- */

enum flow_refusal {
    FLOW_NO_SEAT,
    FLOW_QUEUE_FULL,
    FLOW_LATE,
    FLOW_CLIENT_GONE,
    FLOW_REFUSAL_COUNT,
};

struct flow_series {
    struct list node; /* in flow->series */
    char *level;
    char *schema;
    uint64_t dispatched;
    uint64_t refused[FLOW_REFUSAL_COUNT];
    uint64_t not_accommodated;
    unsigned waiting;
    unsigned waiting_seats;
    unsigned running;
    unsigned running_seats;
    struct flow_histogram queue_length;
    struct flow_histogram waited[2]; /* then rejected; then run */
    struct flow_histogram ran[2];    /* requests; watch initialization */
    struct flow_histogram watchers;
    struct flow_histogram seats;
};

/* --- per level -------------------------------------------------------------------------------- */

/* Seats that the level's requests hold or wait for, since the last adjustment. */
struct flow_demand {
    double seconds;
    double sum; /* of seats times seconds */
    double squares;
    unsigned high;
    /* As of that adjustment: */
    unsigned last_high;
    double average;
    double deviation;
    double smoothed;
    double target;
};

struct flow_level_figures {
    uint64_t dispatched;
    uint64_t refused;
    uint64_t timed_out;
    uint64_t canceled;
    double dispatch_r;
    double latest_s;
    double next_s[2]; /* minimum and maximum over the queues */
    double next_discounted_s[2];
    struct flow_histogram seat_use;
    struct flow_histogram request_use[2]; /* waiting, running */
    struct flow_histogram demand;
};

/* --- per server ------------------------------------------------------------------------------- */

struct flow_figures {
    unsigned now[2][2]; /* waiting or running; reads or writes */
    uint64_t since_ns[2][2];
    struct flow_histogram kind_use[2][2];
    double most[2]; /* limits of waiting and running requests */
    double fair_part;
};

/* --- Retry-After: retry.c --------------------------------------------------------------------- */

enum { FLOW_RETRY_MAX_S = 32 };

/* Recent rejections. */
struct flow_retry {
    uint64_t at_s;
    unsigned counts[FLOW_RETRY_MAX_S + 1]; /* ring by second; that of `at_s` is incomplete */
    unsigned after_s;
    uint64_t raised_s;
};

/* Counts a rejection at `now_s`. Returns the Retry-After in seconds. */
unsigned flow_retry_refused(struct flow_retry *r, uint64_t now_s);

#endif
