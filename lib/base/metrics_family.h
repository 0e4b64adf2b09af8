/* A counter or histogram whose series are created as their labels turn up. Takes no memory until
 * then. One thread at a time. */
#ifndef BASE_METRICS_FAMILY_H
#define BASE_METRICS_FAMILY_H

#include "base/buf.h"
#include "base/map.h"

/* Further labels share the series overflow="true", so that sums stay right. */
enum { METRICS_SERIES_MAX = 1000 };

struct metrics_spec {
    const char *name;
    const char *help;
    const double *bounds; /* ascending, without +Inf; NULL: a counter */
    size_t n_bounds;
};

/* All zero is empty. Every call on one family takes the same spec. */
struct metrics_family {
    struct map series;
};

void metrics_family_fini(struct metrics_family *f);

/* Adds `value` to a counter, or observes it in a histogram. `labels` is the text between the
 * braces, maybe empty; it is copied. Out of memory: the value is lost. */
void metrics_family_add(struct metrics_family *f,
                        const struct metrics_spec *spec,
                        const char *labels,
                        double value);

/* Removes the series whose labels contain `text`. */
void metrics_family_forget(struct metrics_family *f, const char *text);

/* Appends the head and all series. */
void metrics_family_write(const struct metrics_family *f,
                          const struct metrics_spec *spec,
                          struct buf *to);

/* For histograms that are kept elsewhere, in n_bounds + 1 counts that are not cumulative: the index
 * for a value, and the lines of one series. */
size_t metrics_bucket(const struct metrics_spec *spec, double value);
void metrics_buckets_write(const struct metrics_spec *spec,
                           const char *labels,
                           const uint64_t *counts,
                           double sum,
                           struct buf *to);

enum { METRICS_VALUE_BYTES = 320 };

/* Makes any text safe as a label's value: it is cut to fit, and quotes, backslashes and bytes other
 * than printable ASCII become "?". Returns `to`. */
const char *metrics_label_value(struct kvs_view text, char to[METRICS_VALUE_BYTES]);

#endif
