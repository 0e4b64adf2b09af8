#include "kube/access/flow/series.h"

#include "base/metrics_native.h"

const struct flow_bounds flow_bounds_seconds = {
    13, {0, 0.005, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30}};
const struct flow_bounds flow_bounds_length = {8, {0, 10, 25, 50, 100, 250, 500, 1000}};
const struct flow_bounds flow_bounds_seats = {4, {1, 2, 4, 10}};
const struct flow_bounds flow_bounds_watchers = {6, {0, 1, 10, 100, 1000, 10000}};
const struct flow_bounds flow_bounds_seat_use = {
    13, {0, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 0.95, 0.99, 1}};
const struct flow_bounds flow_bounds_request_use = {
    10, {0, 0.001, 0.003, 0.01, 0.03, 0.1, 0.25, 0.5, 0.75, 1}};
const struct flow_bounds flow_bounds_kind_use = {
    15, {0, 0.001, 0.01, 0.1, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 0.95, 0.99, 1}};
const struct flow_bounds flow_bounds_demand = {
    12, {0.2, 0.4, 0.6, 0.8, 1, 1.2, 1.4, 1.7, 2, 2.8, 4, 6}};

void flow_observe(struct flow_histogram *h,
                  const struct flow_bounds *bounds,
                  double value,
                  uint64_t weight)
{
    size_t i = 0;

    while (i < bounds->n && value > bounds->at[i]) {
        i++;
    }
    h->slots[i] += weight;
    h->sum += value * (double)weight;
}

void flow_sample(struct flow_histogram *h, const struct flow_bounds *bounds, double value)
{
    flow_observe(h, bounds, value, 1);
    metrics_native_add(&h->native, value);
}
