/* Metrics with CoreDNS' names and buckets, so that existing dashboards work. */
#ifndef KUBE_DNS_COUNTS_H
#define KUBE_DNS_COUNTS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

enum { DNS_BUCKETS = 16, DNS_TYPES_COUNTED = 20, DNS_RCODES_COUNTED = 24 };

struct dns_histogram {
    uint64_t counts[DNS_BUCKETS + 1]; /* the last: above all bounds */
    double sum;
};

/* Of one zone at one port. */
struct dns_counts {
    uint64_t requests[2][2][DNS_TYPES_COUNTED]; /* IPv6, TCP */
    uint64_t responses[DNS_RCODES_COUNTED];
    uint64_t n_dnssec;
    struct dns_histogram seconds;
    struct dns_histogram request_bytes[2]; /* TCP */
    struct dns_histogram response_bytes[2];
};

struct dns_upstream_counts {
    uint64_t n_requests;
    uint64_t responses[DNS_RCODES_COUNTED];
    uint64_t n_check_failures;
    struct dns_histogram seconds;
};

void dns_histogram_add_ns(struct dns_histogram *h, uint64_t ns);
void dns_histogram_add_bytes(struct dns_histogram *h, size_t bytes);

/* The counter index of a query type; the last index is for all other types. */
unsigned dns_counted_type(unsigned type);

struct dns_server;

/* Writes all metrics. */
void counts_write(const struct dns_server *s, struct buf *to);

#endif
