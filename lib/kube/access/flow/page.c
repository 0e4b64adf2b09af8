/* The apiserver_flowcontrol_* metrics, with the names, labels and buckets of kube-apiserver. */
#include <inttypes.h>
#include <stdio.h>

#include "base/attr.h"
#include "base/metrics.h"
#include "base/metrics_native.h"
#include "kube/access/flow/flow_int.h"

#define NAME(what) "apiserver_flowcontrol_" what

enum { LABELS_SIZE = 800 }; /* two names of 253 bytes, and more */

/* --- histograms ------------------------------------------------------------------------------- */

/* An empty histogram is omitted, as in kube-apiserver. */
static void page_histogram(struct buf *to,
                           const char *name,
                           const char *labels,
                           const struct flow_bounds *bounds,
                           const struct flow_histogram *h)
{
    uint64_t count = 0;

    for (size_t i = 0; i <= bounds->n; i++) {
        count += h->slots[i];
    }
    if (count == 0) {
        return;
    }
    if (h->native != NULL) {
        metrics_native_write(h->native, name, to);
    }
    count = 0;
    for (size_t i = 0; i < bounds->n; i++) {
        count += h->slots[i];
        buf_printf(to, "%s_bucket{%s,le=\"%g\"} %" PRIu64 "\n", name, labels, bounds->at[i], count);
    }
    count += h->slots[bounds->n];
    buf_printf(to,
               "%s_bucket{%s,le=\"+Inf\"} %" PRIu64 "\n%s_sum{%s} %.9g\n%s_count{%s} %" PRIu64 "\n",
               name, labels, count, name, labels, h->sum, name, labels, count);
}

/* --- schema metrics --------------------------------------------------------------------------- */

/* Appends one metric of a series. `labels` has the schema and level, and may be overwritten. */
typedef void page_series_fn(const struct flow_series *s, char labels[LABELS_SIZE], struct buf *to);

static void series_labels(const struct flow_series *s, const char *more, char labels[LABELS_SIZE])
{
    (void)snprintf(labels, LABELS_SIZE, "%sflow_schema=\"%s\",priority_level=\"%s\"", more,
                   s->schema, s->level);
}

static void page_refused(const struct flow_series *s, char labels[LABELS_SIZE], struct buf *to)
{
    static const char *const reasons[FLOW_REFUSAL_COUNT] = {
        [FLOW_NO_SEAT] = "concurrency-limit",
        [FLOW_QUEUE_FULL] = "queue-full",
        [FLOW_LATE] = "time-out",
        [FLOW_CLIENT_GONE] = "cancelled",
    };

    for (size_t i = 0; i < FLOW_REFUSAL_COUNT; i++) {
        if (s->refused[i] > 0) {
            (void)snprintf(labels, LABELS_SIZE,
                           "flow_schema=\"%s\",priority_level=\"%s\",reason=\"%s\"", s->schema,
                           s->level, reasons[i]);
            metrics_u64(to, NAME("rejected_requests_total"), labels, s->refused[i]);
        }
    }
}

static void page_waited(const struct flow_series *s, char labels[LABELS_SIZE], struct buf *to)
{
    static const char *const executed[] = {"execute=\"false\",", "execute=\"true\","};

    for (size_t i = 0; i < 2; i++) {
        series_labels(s, executed[i], labels);
        page_histogram(to, NAME("request_wait_duration_seconds"), labels, &flow_bounds_seconds,
                       &s->waited[i]);
    }
}

static void page_ran(const struct flow_series *s, char labels[LABELS_SIZE], struct buf *to)
{
    static const char *const types[] = {"regular", "watch"};

    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(labels, LABELS_SIZE, "flow_schema=\"%s\",priority_level=\"%s\",type=\"%s\"",
                       s->schema, s->level, types[i]);
        page_histogram(to, NAME("request_execution_seconds"), labels, &flow_bounds_seconds,
                       &s->ran[i]);
    }
}

#define PAGE_NUMBER(fn, name, member)                                                              \
    static void fn(const struct flow_series *s, char labels[LABELS_SIZE], struct buf *to)          \
    {                                                                                              \
        metrics_u64(to, NAME(name), labels, s->member);                                            \
    }
#define PAGE_HISTOGRAM(fn, name, bounds, member)                                                   \
    static void fn(const struct flow_series *s, char labels[LABELS_SIZE], struct buf *to)          \
    {                                                                                              \
        page_histogram(to, NAME(name), labels, &(bounds), &s->member);                             \
    }

PAGE_NUMBER(page_dispatched, "dispatched_requests_total", dispatched)
PAGE_NUMBER(page_waiting, "current_inqueue_requests", waiting)
PAGE_NUMBER(page_waiting_seats, "current_inqueue_seats", waiting_seats)
PAGE_NUMBER(page_running, "current_executing_requests", running)
PAGE_NUMBER(page_running_seats, "current_executing_seats", running_seats)
PAGE_NUMBER(page_unfit, "request_dispatch_no_accommodation_total", not_accommodated)
PAGE_HISTOGRAM(page_length, "request_queue_length_after_enqueue", flow_bounds_length, queue_length)
PAGE_HISTOGRAM(page_watchers, "watch_count_samples", flow_bounds_watchers, watchers)
PAGE_HISTOGRAM(page_seats, "work_estimated_seats", flow_bounds_seats, seats)

static bool series_is_used(const struct flow_series *s)
{
    uint64_t n = s->dispatched + s->waiting;

    for (size_t i = 0; i < FLOW_REFUSAL_COUNT; i++) {
        n += s->refused[i];
    }
    return n > 0;
}

static void page_schemas(const struct kube_flow *f, struct buf *to)
{
    static const struct {
        const char *name;
        const char *type;
        const char *help;
        page_series_fn *fn;
    } pages[] = {
        {NAME("rejected_requests_total"), "counter",
         "[BETA] Number of requests rejected by API Priority and Fairness subsystem", page_refused},
        {NAME("dispatched_requests_total"), "counter",
         "[BETA] Number of requests executed by API Priority and Fairness subsystem",
         page_dispatched},
        {NAME("current_inqueue_requests"), "gauge",
         "[BETA] Number of requests currently pending in queues of the API Priority and Fairness "
         "subsystem",
         page_waiting},
        {NAME("current_inqueue_seats"), "gauge",
         "[ALPHA] Number of seats currently pending in queues of the API Priority and Fairness "
         "subsystem",
         page_waiting_seats},
        {NAME("current_executing_requests"), "gauge",
         "[BETA] Number of requests in initial (for a WATCH) or any (for a non-WATCH) execution "
         "stage in the API Priority and Fairness subsystem",
         page_running},
        {NAME("current_executing_seats"), "gauge",
         "[BETA] Concurrency (number of seats) occupied by the currently executing (initial stage "
         "for a WATCH, any stage otherwise) requests in the API Priority and Fairness subsystem",
         page_running_seats},
        {NAME("request_dispatch_no_accommodation_total"), "counter",
         "[ALPHA] Number of times a dispatch attempt resulted in a non accommodation due to lack "
         "of available seats",
         page_unfit},
        {NAME("request_queue_length_after_enqueue"), "histogram",
         "[ALPHA] Length of queue in the API Priority and Fairness subsystem, as seen by each "
         "request after it is enqueued",
         page_length},
        {NAME("request_wait_duration_seconds"), "histogram",
         "[BETA] Length of time a request spent waiting in its queue", page_waited},
        {NAME("request_execution_seconds"), "histogram",
         "[ALPHA] Duration of initial stage (for a WATCH) or any (for a non-WATCH) stage of "
         "request execution in the API Priority and Fairness subsystem",
         page_ran},
        {NAME("watch_count_samples"), "histogram",
         "[ALPHA] count of watchers for mutating requests in API Priority and Fairness",
         page_watchers},
        {NAME("work_estimated_seats"), "histogram",
         "[ALPHA] Number of estimated seats (maximum of initial and final seats) associated with "
         "requests in API Priority and Fairness",
         page_seats},
    };
    char labels[LABELS_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
        metrics_head(to, pages[i].name, pages[i].type, pages[i].help);
        LIST_FOREACH(it, &f->series)
        {
            const struct flow_series *s = list_entry(it, struct flow_series, node);

            if (series_is_used(s)) {
                series_labels(s, "", labels);
                pages[i].fn(s, labels, to);
            }
        }
    }
}

/* --- level metrics ---------------------------------------------------------------------------- */

struct level_value {
    const char *name;
    const char *help;
    double (*of)(const struct flow_level *l);
};

#define LEVEL_VALUE(fn, member)                                                                    \
    static double fn(const struct flow_level *l)                                                   \
    {                                                                                              \
        return l->member;                                                                          \
    }

LEVEL_VALUE(value_nominal, nominal)
LEVEL_VALUE(value_least, least)
LEVEL_VALUE(value_most, most)
LEVEL_VALUE(value_current, current)
LEVEL_VALUE(value_high, demand.last_high)
LEVEL_VALUE(value_average, demand.average)
LEVEL_VALUE(value_deviation, demand.deviation)
LEVEL_VALUE(value_smoothed, demand.smoothed)
LEVEL_VALUE(value_target, demand.target)
LEVEL_VALUE(value_r, r)
LEVEL_VALUE(value_dispatch_r, figures.dispatch_r)
LEVEL_VALUE(value_latest_s, figures.latest_s)

static void page_level_values(const struct kube_flow *f, struct buf *to)
{
    static const struct level_value values[] = {
        {NAME("nominal_limit_seats"),
         "[BETA] Nominal number of execution seats configured for each priority level",
         value_nominal},
        {NAME("lower_limit_seats"),
         "[ALPHA] Configured lower bound on number of execution seats available to each priority "
         "level",
         value_least},
        {NAME("upper_limit_seats"),
         "[ALPHA] Configured upper bound on number of execution seats available to each priority "
         "level",
         value_most},
        {NAME("current_limit_seats"),
         "[ALPHA] current derived number of execution seats available to each priority level",
         value_current},
        {NAME("demand_seats_high_watermark"),
         "[ALPHA] High watermark, over last adjustment period, of demand_seats", value_high},
        {NAME("demand_seats_average"),
         "[ALPHA] Time-weighted average, over last adjustment period, of demand_seats",
         value_average},
        {NAME("demand_seats_stdev"),
         "[ALPHA] Time-weighted standard deviation, over last adjustment period, of demand_seats",
         value_deviation},
        {NAME("demand_seats_smoothed"), "[ALPHA] Smoothed seat demands", value_smoothed},
        {NAME("target_seats"), "[ALPHA] Seat allocation targets", value_target},
        {NAME("current_r"), "[ALPHA] R(time of last change)", value_r},
        {NAME("dispatch_r"), "[ALPHA] R(time of last dispatch)", value_dispatch_r},
        {NAME("latest_s"), "[ALPHA] S(most recently dispatched request)", value_latest_s},
    };
    char labels[LABELS_SIZE];

    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        metrics_head(to, values[i].name, "gauge", values[i].help);
        LIST_FOREACH(it, &f->levels)
        {
            const struct flow_level *l = list_entry(it, struct flow_level, node);

            (void)snprintf(labels, sizeof labels, "priority_level=\"%s\"", l->name);
            metrics_f64(to, values[i].name, labels, values[i].of(l));
        }
    }
}

static void
page_bounds(struct buf *to, const char *name, const struct flow_level *l, const double bounds[2])
{
    static const char *const which[] = {"min", "max"};
    char labels[LABELS_SIZE];

    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(labels, sizeof labels, "bound=\"%s\",priority_level=\"%s\"", which[i],
                       l->name);
        metrics_f64(to, name, labels, bounds[i]);
    }
}

static void page_level_bounds(const struct kube_flow *f, struct buf *to)
{
    metrics_head(to, NAME("next_s_bounds"), "gauge",
                 "[ALPHA] min and max, over queues, of S(oldest waiting request in queue)");
    LIST_FOREACH(it, &f->levels)
    {
        const struct flow_level *l = list_entry(it, struct flow_level, node);

        page_bounds(to, NAME("next_s_bounds"), l, l->figures.next_s);
    }
    metrics_head(to, NAME("next_discounted_s_bounds"), "gauge",
                 "[ALPHA] min and max, over queues, of S(oldest waiting request in queue) - "
                 "estimated work in progress");
    LIST_FOREACH(it, &f->levels)
    {
        const struct flow_level *l = list_entry(it, struct flow_level, node);

        page_bounds(to, NAME("next_discounted_s_bounds"), l, l->figures.next_discounted_s);
    }
}

static const char *const phases[] = {"waiting", "executing"};

static void page_level_use(const struct kube_flow *f, struct buf *to)
{
    char labels[LABELS_SIZE];

    metrics_head(to, NAME("priority_level_seat_utilization"), "histogram",
                 "[ALPHA] Observations, at the end of every nanosecond, of utilization of seats "
                 "for any stage of execution (but only initial stage for WATCHes)");
    LIST_FOREACH(it, &f->levels)
    {
        const struct flow_level *l = list_entry(it, struct flow_level, node);

        (void)snprintf(labels, sizeof labels, "phase=\"executing\",priority_level=\"%s\"", l->name);
        page_histogram(to, NAME("priority_level_seat_utilization"), labels, &flow_bounds_seat_use,
                       &l->figures.seat_use);
    }
    metrics_head(
        to, NAME("priority_level_request_utilization"), "histogram",
        "[ALPHA] Observations, at the end of every nanosecond, of number of requests (as a "
        "fraction of the relevant limit) waiting or in any stage of execution (but only "
        "initial stage for WATCHes)");
    LIST_FOREACH(it, &f->levels)
    {
        const struct flow_level *l = list_entry(it, struct flow_level, node);

        for (size_t i = 0; i < 2; i++) {
            (void)snprintf(labels, sizeof labels, "phase=\"%s\",priority_level=\"%s\"", phases[i],
                           l->name);
            page_histogram(to, NAME("priority_level_request_utilization"), labels,
                           &flow_bounds_request_use, &l->figures.request_use[i]);
        }
    }
    metrics_head(to, NAME("demand_seats"), "histogram",
                 "[ALPHA] Observations, at the end of every nanosecond, of (the number of seats "
                 "each priority level could use) / (current seat limit for that level if that is "
                 "not zero otherwise max(1, round(server seat limit/10.0)))");
    LIST_FOREACH(it, &f->levels)
    {
        const struct flow_level *l = list_entry(it, struct flow_level, node);

        (void)snprintf(labels, sizeof labels, "priority_level=\"%s\"", l->name);
        page_histogram(to, NAME("demand_seats"), labels, &flow_bounds_demand, &l->figures.demand);
    }
}

/* --- server metrics --------------------------------------------------------------------------- */

static void page_kinds(const struct kube_flow *f, struct buf *to)
{
    static const char *const kinds[] = {"readOnly", "mutating"};
    char labels[LABELS_SIZE];

    metrics_head(to, NAME("read_vs_write_current_requests"), "histogram",
                 "[ALPHA] Observations, at the end of every nanosecond, of the number of requests "
                 "(as a fraction of the relevant limit) waiting or in regular stage of execution");
    for (size_t phase = 0; phase < 2; phase++) {
        for (size_t kind = 0; kind < 2; kind++) {
            (void)snprintf(labels, sizeof labels, "phase=\"%s\",request_kind=\"%s\"", phases[phase],
                           kinds[kind]);
            page_histogram(to, NAME("read_vs_write_current_requests"), labels,
                           &flow_bounds_kind_use, &f->figures.kind_use[phase][kind]);
        }
    }
}

void kube_flow_metrics(struct kube_flow *f, uint64_t now_ns, struct buf *to)
{
    LIST_FOREACH(it, &f->levels)
    {
        level_sync(list_entry(it, struct flow_level, node), now_ns);
    }
    for (size_t i = 0; i < 4; i++) {
        flow_count(f, i / 2 == 1, i % 2 == 1, 0, now_ns);
    }
    page_schemas(f, to);
    page_level_values(f, to);
    page_level_bounds(f, to);
    page_level_use(f, to);
    metrics_head(to, NAME("seat_fair_frac"), "gauge",
                 "[ALPHA] Fair fraction of server's concurrency to allocate to each priority level "
                 "that can use it");
    metrics_f64(to, NAME("seat_fair_frac"), NULL, f->figures.fair_part);
    page_kinds(f, to);
}
