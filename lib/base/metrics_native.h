/* The buckets of Prometheus' native histograms, with Kubernetes' settings: eight for each power of
 * two, and half as many whenever a series has more than 160. One thread at a time for a series. */
#ifndef BASE_METRICS_NATIVE_H
#define BASE_METRICS_NATIVE_H

#include "base/buf.h"

/* Values up to this size count as zero. */
#define METRICS_NATIVE_ZERO 0x1p-128

/* The text format has no native buckets, so a page carries them in a comment until it is sent.
 * After this prefix come NAME SCHEMA ZEROS, and for each bucket in order IS_NEGATIVE INDEX COUNT.
 */
#define METRICS_NATIVE_LINE "# BINS "

/* NULL is an empty series. Freed with kvs_free. */
struct metrics_native;

/* For the whole process, before it measures anything. While off, add and write do nothing. */
void metrics_native_switch(bool on);
bool metrics_native_is_on(void);

/* Out of memory, the value is lost. */
void metrics_native_add(struct metrics_native **series, double value);

/* Appends the comment, which belongs before the lines of its series. */
void metrics_native_write(const struct metrics_native *h, const char *name, struct buf *to);

#endif
