/* How long ranges and defragmentations take, in etcd's buckets. Loop thread. */
#ifndef NODE_SERVICE_TIMES_H
#define NODE_SERVICE_TIMES_H

#include <stdint.h>

#include "base/buf.h"

enum service_timed { TIMED_RANGE, TIMED_FAILED_RANGE, TIMED_DEFRAG, TIMED_COUNT };
enum { TIMED_BOUNDS_MAX = 20 };

struct service_times {
    uint64_t counts[TIMED_COUNT][TIMED_BOUNDS_MAX + 1]; /* not cumulative */
    uint64_t sum_ns[TIMED_COUNT];
};

void service_times_add(struct service_times *t, enum service_timed what, uint64_t ns);

/* Appends the histograms to a page of metrics. */
void service_times_write(const struct service_times *t, struct buf *b);

#endif
