/* Gives a finished page of metrics the format that its scraper asks for. Any thread. */
#ifndef KUBE_REST_METRICS_FORMAT_H
#define KUBE_REST_METRICS_FORMAT_H

#include "base/buf.h"

/* `page` is text without timestamps and summaries. It can become Prometheus' protobuf only while
 * native histograms are on. Returns the media type. Out of memory, the page has `failed`. */
const char *kube_metrics_format(struct kvs_view accept, struct buf *page);

#endif
