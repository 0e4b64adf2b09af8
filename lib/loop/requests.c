#include "loop/requests.h"

#include <stdio.h>

#include "base/view.h"
#include "loop/loop_int.h"

static const struct metrics_spec spec = {
    .name = "rest_client_requests_total",
    .help = "[ALPHA] Requests to the API server, by status code, host and method."};
static const double bounds_s[] = {0.005, 0.025, 0.1, 0.25, 0.5, 1, 2, 4, 8, 15, 30, 60};
static const struct metrics_spec times = {
    "rest_client_request_duration_seconds",
    "[ALPHA] Seconds until the API server begins its response.", bounds_s, ARRAY_LEN(bounds_s)};

void loop_requests_count(
    struct loop *l, const char *host, const char *method, unsigned status, uint64_t began_ns)
{
    char labels[METRICS_VALUE_BYTES + 64];
    char value[METRICS_VALUE_BYTES];
    char code[12] = "<error>";

    if (status != 0) {
        (void)snprintf(code, sizeof code, "%u", status);
    }
    (void)snprintf(labels, sizeof labels, "code=\"%s\",host=\"%s\",method=\"%.16s\"", code,
                   metrics_label_value(view_str(host), value), method);
    metrics_family_add(&l->requests, &spec, labels, 1);
    (void)snprintf(labels, sizeof labels, "host=\"%s\",verb=\"%.16s\"", value, method);
    metrics_family_add(&l->request_times, &times, labels,
                       (double)(clock_ns(loop_clock(l)) - began_ns) / 1e9);
}

void loop_requests_metrics(const struct loop *l, struct buf *to)
{
    metrics_family_write(&l->requests, &spec, to);
    metrics_family_write(&l->request_times, &times, to);
}
