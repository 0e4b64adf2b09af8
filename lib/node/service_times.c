#include "node/service_times.h"

#include "base/metrics.h"

static const struct {
    const char *name;
    const char *help; /* NULL: a further series of the row above */
    const char *labels;
    uint64_t first_bound_ns; /* each further one is twice the last */
    size_t n_bounds;
} timed[TIMED_COUNT] = {
    [TIMED_RANGE] = {"etcd_server_range_duration_seconds",
                     "Seconds spent reading a range, until its answer begins.", "success=\"true\"",
                     100000, TIMED_BOUNDS_MAX},
    [TIMED_FAILED_RANGE] = {"etcd_server_range_duration_seconds", NULL, "success=\"false\"", 100000,
                            TIMED_BOUNDS_MAX},
    [TIMED_DEFRAG] = {"etcd_disk_backend_defrag_duration_seconds",
                      "Duration of requested defragmentations in seconds.", "", 100000000, 13},
};

void service_times_add(struct service_times *t, enum service_timed what, uint64_t ns)
{
    size_t i = 0;

    while (i < timed[what].n_bounds && ns > timed[what].first_bound_ns << i) {
        i++;
    }
    t->counts[what][i]++;
    t->sum_ns[what] += ns;
}

void service_times_write(const struct service_times *t, struct buf *b)
{
    for (size_t i = 0; i < TIMED_COUNT; i++) {
        if (timed[i].help != NULL) {
            metrics_head(b, timed[i].name, "histogram", timed[i].help);
        }
        metrics_histogram_series(b, timed[i].name, timed[i].labels,
                                 (double)timed[i].first_bound_ns / 1e9, t->counts[i],
                                 timed[i].n_bounds + 1, (double)t->sum_ns[i] / 1e9);
    }
}
