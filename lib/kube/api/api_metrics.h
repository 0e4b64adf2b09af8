/* What the server measures of its requests, and the /metrics page: names, labels and buckets of
 * kube-apiserver, so that its dashboards and alerts work. Out of memory, a measurement is lost.
 * Loop thread. */
#ifndef KUBE_API_METRICS_H
#define KUBE_API_METRICS_H

#include "base/metrics_family.h"
#include "kube/storage/registry/registry.h"
#include "kube/object/rest/route.h"

struct api_call;

struct api_metrics {
    struct map series; /* struct api_series, by its labels */
    struct metrics_family terminations;
    struct metrics_family certificates;
    struct metrics_family outgoing;
    unsigned inflight[2]; /* requests that read; that write */
    uint64_t watch_events;
};

/* Of one call. All zero at first. */
struct api_timing {
    uint64_t waited_ns; /* in queues and for admission webhooks */
    uint64_t since_ns;  /* of the current wait */
    unsigned n_waits;   /* that overlap now */
    bool is_admitted;   /* it has left the queues */
    bool is_aggregated; /* an extension server serves it, and counts it */
};

void api_metrics_init(struct api_metrics *m);
void api_metrics_fini(struct api_metrics *m);
/* Removes the series of deleted custom resources. */
void api_metrics_drop_deleted(struct api_metrics *m);

/* The time between these two does not count for the latency SLI. Waits may overlap. */
void api_metrics_wait_begin(struct api_call *c);
void api_metrics_wait_end(struct api_call *c);

/* The client has its answer. */
void api_metrics_count(struct api_call *c, unsigned code);
/* The call is refused or cut off because of load, time, or an unavailable extension server. */
void api_metrics_terminated(struct api_call *c, unsigned code);
/* A POST to a webhook has ended. `code` 0: without an answer. */
void api_metrics_posted(struct api_metrics *m, struct kvs_view host, unsigned code);

/* Appends all of these. */
void api_metrics_write(const struct api_metrics *m, struct buf *to);

#endif
