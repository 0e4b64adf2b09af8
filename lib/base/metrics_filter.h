/* Removes metrics from a finished page in Prometheus' text format. Any thread. */
#ifndef BASE_METRICS_FILTER_H
#define BASE_METRICS_FILTER_H

#include "base/buf.h"

/* Removes the metrics in `names` (with commas; NULL: none) in place, with their comments and
 * the series of their histograms. */
void metrics_filter(struct buf *page, const char *names);

#endif
