/* Sums a few metrics of a page in Prometheus' text format, which can have megabytes. */
#ifndef KEELSON_DASHBOARD_SAMPLES_H
#define KEELSON_DASHBOARD_SAMPLES_H

#include "base/view.h"

enum { SERIES_MAX = 3 };

struct samples {
    /* SERIES_MAX lists of names, with commas, or NULL. Each is summed over all names and labels. */
    const char *const *series;
    double sums[SERIES_MAX]; /* negative: there was no sample */
    char line[1024];         /* longer ones are skipped */
    size_t len;
};

void samples_init(struct samples *s, const char *const *series);
/* `data` is cut anywhere. */
void samples_feed(struct samples *s, struct kvs_view data);

#endif
