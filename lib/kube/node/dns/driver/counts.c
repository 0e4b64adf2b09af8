#include "kube/node/dns/driver/counts.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/metrics.h"
#include "kube/node/dns/driver/server_int.h"

enum { LABELS_MAX = 2 * DNS_NAME_TEXT_MAX };

static const double second_bounds[DNS_BUCKETS] = {0.00025, 0.0005, 0.001, 0.002, 0.004, 0.008,
                                                  0.016,   0.032,  0.064, 0.128, 0.256, 0.512,
                                                  1.024,   2.048,  4.096, 8.192};
static const double byte_bounds[] = {0,    100,  200,  300,   400,   511,   1023,
                                     2047, 4095, 8291, 16000, 32000, 48000, 64000};
static const uint16_t counted_types[DNS_TYPES_COUNTED - 1] = {DNS_TYPE_A,
                                                              DNS_TYPE_AAAA,
                                                              DNS_TYPE_SRV,
                                                              DNS_TYPE_PTR,
                                                              DNS_TYPE_CNAME,
                                                              DNS_TYPE_MX,
                                                              DNS_TYPE_TXT,
                                                              DNS_TYPE_NS,
                                                              DNS_TYPE_SOA,
                                                              DNS_TYPE_HINFO,
                                                              35,
                                                              43,
                                                              48,
                                                              46,
                                                              47,
                                                              65,
                                                              DNS_TYPE_ANY,
                                                              DNS_TYPE_AXFR,
                                                              DNS_TYPE_IXFR};

/* --- counting --------------------------------------------------------------------------------- */

static void histogram_add(struct dns_histogram *h, const double *bounds, size_t n, double value)
{
    size_t i = 0;

    while (i < n && value > bounds[i]) {
        i++;
    }
    h->counts[i < n ? i : DNS_BUCKETS]++;
    h->sum += value;
}

void dns_histogram_add_ns(struct dns_histogram *h, uint64_t ns)
{
    histogram_add(h, second_bounds, ARRAY_LEN(second_bounds), (double)ns / 1e9);
}

void dns_histogram_add_bytes(struct dns_histogram *h, size_t bytes)
{
    histogram_add(h, byte_bounds, ARRAY_LEN(byte_bounds), (double)bytes);
}

unsigned dns_counted_type(unsigned type)
{
    unsigned i = 0;

    while (i < DNS_TYPES_COUNTED - 1 && counted_types[i] != type) {
        i++;
    }
    return i;
}

/* --- writing ---------------------------------------------------------------------------------- */

static void write_histogram(struct buf *to,
                            const char *name,
                            const char *labels,
                            const struct dns_histogram *h,
                            const double *bounds,
                            size_t n)
{
    uint64_t below = 0;

    for (size_t i = 0; i < n; i++) {
        below += h->counts[i];
        buf_printf(to, "%s_bucket{%s%sle=\"%g\"} %" PRIu64 "\n", name, labels,
                   labels[0] != '\0' ? "," : "", bounds[i], below);
    }
    below += h->counts[DNS_BUCKETS];
    buf_printf(to, "%s_bucket{%s%sle=\"+Inf\"} %" PRIu64 "\n", name, labels,
               labels[0] != '\0' ? "," : "", below);
    buf_printf(to, "%s_sum{%s} %.9g\n%s_count{%s} %" PRIu64 "\n", name, labels, h->sum, name,
               labels, below);
}

/* Calls `fn` for each zone and port that has metrics, with its labels. */
typedef void zone_fn(struct buf *to, const char *labels, const struct dns_counts *c);

static void each_zone(const struct dns_server *s, struct buf *to, zone_fn *fn)
{
    const struct dns_config *config = &s->setup->config;

    for (size_t i = 0; i < config->n_blocks; i++) {
        const struct dns_block *b = &config->blocks[i];

        for (size_t j = 0; j < b->n_keys && b->prometheus != NULL; j++) {
            char zone[DNS_NAME_TEXT_MAX];
            char labels[LABELS_MAX];

            (void)snprintf(labels, sizeof labels, "server=\"dns://%s:%u\",zone=\"%s\"",
                           b->n_bind > 0 ? b->bind[0].host : "", b->keys[j].port,
                           dns_name_print(&b->keys[j].zone, zone));
            fn(to, labels, &s->setup->sites[i].counts[j]);
        }
    }
}

static void write_requests(struct buf *to, const char *labels, const struct dns_counts *c)
{
    for (unsigned i = 0; i < 4 * DNS_TYPES_COUNTED; i++) {
        unsigned six = i / (2 * DNS_TYPES_COUNTED);
        unsigned tcp = i / DNS_TYPES_COUNTED % 2;
        unsigned type = i % DNS_TYPES_COUNTED;
        char text[DNS_WORD_MAX];

        if (c->requests[six][tcp][type] > 0) {
            buf_printf(to,
                       "coredns_dns_requests_total{family=\"%u\",proto=\"%s\",%s,type=\"%s\","
                       "view=\"\"} %" PRIu64 "\n",
                       six + 1, tcp != 0 ? "tcp" : "udp", labels,
                       type < DNS_TYPES_COUNTED - 1 ? dns_type_word(counted_types[type], text)
                                                    : "other",
                       c->requests[six][tcp][type]);
        }
    }
}

static void write_responses(struct buf *to, const char *labels, const struct dns_counts *c)
{
    for (unsigned i = 0; i < DNS_RCODES_COUNTED; i++) {
        char text[DNS_WORD_MAX];

        if (c->responses[i] > 0) {
            buf_printf(to, "coredns_dns_responses_total{rcode=\"%s\",%s,view=\"\"} %" PRIu64 "\n",
                       dns_rcode_word(i, text), labels, c->responses[i]);
        }
    }
}

static void write_seconds(struct buf *to, const char *labels, const struct dns_counts *c)
{
    write_histogram(to, "coredns_dns_request_duration_seconds", labels, &c->seconds, second_bounds,
                    ARRAY_LEN(second_bounds));
}

static void write_sizes(struct buf *to,
                        const char *name,
                        const char *labels,
                        const struct dns_histogram sizes[2])
{
    char all[LABELS_MAX + 16];

    for (unsigned tcp = 0; tcp < 2; tcp++) {
        (void)snprintf(all, sizeof all, "proto=\"%s\",%s", tcp != 0 ? "tcp" : "udp", labels);
        write_histogram(to, name, all, &sizes[tcp], byte_bounds, ARRAY_LEN(byte_bounds));
    }
}

static void write_request_bytes(struct buf *to, const char *labels, const struct dns_counts *c)
{
    write_sizes(to, "coredns_dns_request_size_bytes", labels, c->request_bytes);
}

static void write_response_bytes(struct buf *to, const char *labels, const struct dns_counts *c)
{
    write_sizes(to, "coredns_dns_response_size_bytes", labels, c->response_bytes);
}

static void write_dnssec(struct buf *to, const char *labels, const struct dns_counts *c)
{
    metrics_u64(to, "coredns_dns_do_requests_total", labels, c->n_dnssec);
}

/* --- cache ------------------------------------------------------------------------------------ */

static void write_cache(const struct dns_server *s, struct buf *to)
{
    static const char *const kinds[] = {"success", "denial"};
    static const struct {
        const char *name;
        const char *type;
        const char *help;
    } heads[] = {{"coredns_cache_entries", "gauge", "The number of elements in the cache."},
                 {"coredns_cache_hits_total", "counter", "The count of cache hits."},
                 {"coredns_cache_misses_total", "counter", "The count of cache misses."},
                 {"coredns_cache_requests_total", "counter", "The count of cache requests."},
                 {"coredns_cache_evictions_total", "counter", "The count of cache evictions."}};

    for (size_t head = 0; head < ARRAY_LEN(heads); head++) {
        metrics_head(to, heads[head].name, heads[head].type, heads[head].help);
        for (size_t i = 0; i < s->setup->config.n_blocks; i++) {
            const struct dns_block *b = &s->setup->config.blocks[i];
            const struct dns_cache *c = &s->setup->sites[i].site.cache;
            uint64_t n_hits = c->n_hits[0] + c->n_hits[1];
            const uint64_t values[] = {0, 0, c->n_misses, c->n_misses + n_hits, c->n_evicted};
            char server[128];
            char labels[160];

            if (!b->cache.is_on || b->prometheus == NULL) {
                continue;
            }
            (void)snprintf(server, sizeof server, "server=\"dns://%s:%u\"",
                           b->n_bind > 0 ? b->bind[0].host : "", b->keys[0].port);
            for (size_t kind = 0; head < 2 && kind < 2; kind++) {
                (void)snprintf(labels, sizeof labels, "%s,type=\"%s\"", server, kinds[kind]);
                metrics_u64(to, heads[head].name, labels, head == 0 ? c->n[kind] : c->n_hits[kind]);
            }
            if (head >= 2) {
                metrics_u64(to, heads[head].name, server, values[head]);
            }
        }
    }
}

/* --- forward ---------------------------------------------------------------------------------- */

typedef void upstream_fn(struct buf *to, const char *labels, const struct dns_upstream_counts *c);

static void each_upstream(const struct dns_server *s, struct buf *to, upstream_fn *fn)
{
    for (size_t i = 0; i < s->setup->config.n_blocks; i++) {
        const struct dns_site_state *site = &s->setup->sites[i];

        for (size_t j = 0; j < site->site.block->n_forwards; j++) {
            const struct dns_forwarder *f = &site->forwarders[j];

            for (size_t k = 0; k < f->options->n_to; k++) {
                char labels[160];
                char text[NET_TEXT_MAX];
                struct net_addr addr = {.port = f->options->to[k].place.port};

                memcpy(addr.host, f->options->to[k].place.host, DNS_HOST_MAX);
                (void)snprintf(labels, sizeof labels, "proxy_name=\"forward\",to=\"%.100s\"",
                               net_addr_text(&addr, text));
                fn(to, labels, &f->upstreams[k].counts);
            }
        }
    }
}

static void
write_upstream_seconds(struct buf *to, const char *labels, const struct dns_upstream_counts *c)
{
    write_histogram(to, "coredns_proxy_request_duration_seconds", labels, &c->seconds,
                    second_bounds, ARRAY_LEN(second_bounds));
}

static void
write_upstream_requests(struct buf *to, const char *labels, const struct dns_upstream_counts *c)
{
    metrics_u64(to, "coredns_forward_requests_total", labels, c->n_requests);
}

static void
write_upstream_responses(struct buf *to, const char *labels, const struct dns_upstream_counts *c)
{
    char all[200];
    char text[DNS_WORD_MAX];

    for (unsigned i = 0; i < DNS_RCODES_COUNTED; i++) {
        if (c->responses[i] > 0) {
            (void)snprintf(all, sizeof all, "%s,rcode=\"%s\"", labels, dns_rcode_word(i, text));
            metrics_u64(to, "coredns_forward_responses_total", all, c->responses[i]);
        }
    }
}

static void
write_upstream_failures(struct buf *to, const char *labels, const struct dns_upstream_counts *c)
{
    metrics_u64(to, "coredns_proxy_healthcheck_failures_total", labels, c->n_check_failures);
}

static void write_forward(const struct dns_server *s, struct buf *to)
{
    uint64_t n_rejected = 0;
    uint64_t n_broken = 0;

    for (size_t i = 0; i < s->setup->config.n_blocks; i++) {
        for (size_t j = 0; j < s->setup->config.blocks[i].n_forwards; j++) {
            n_rejected += s->setup->sites[i].forwarders[j].n_rejected;
            n_broken += s->setup->sites[i].forwarders[j].n_broken;
        }
    }
    metrics_head(to, "coredns_proxy_request_duration_seconds", "histogram",
                 "Histogram of the time each request took.");
    each_upstream(s, to, write_upstream_seconds);
    metrics_head(to, "coredns_forward_requests_total", "counter",
                 "Counter of requests made per upstream.");
    each_upstream(s, to, write_upstream_requests);
    metrics_head(to, "coredns_forward_responses_total", "counter",
                 "Counter of responses received per upstream.");
    each_upstream(s, to, write_upstream_responses);
    metrics_head(to, "coredns_proxy_healthcheck_failures_total", "counter",
                 "Counter of the number of failed healthchecks.");
    each_upstream(s, to, write_upstream_failures);
    metrics_counter(to, "coredns_forward_healthcheck_broken_total",
                    "Counter of the number of complete failures of the healthchecks.", n_broken);
    metrics_counter(
        to, "coredns_forward_max_concurrent_rejects_total",
        "Counter of the number of queries rejected because the concurrent queries were at "
        "maximum.",
        n_rejected);
}

/* --- all metrics ------------------------------------------------------------------------------ */

static void write_questions(const struct dns_server *s, struct buf *to)
{
    metrics_head(to, "coredns_dns_requests_total", "counter",
                 "Counter of DNS requests made per zone, protocol and family.");
    each_zone(s, to, write_requests);
    metrics_head(to, "coredns_dns_responses_total", "counter", "Counter of response status codes.");
    each_zone(s, to, write_responses);
    metrics_head(to, "coredns_dns_request_duration_seconds", "histogram",
                 "Histogram of the time (in seconds) each request took per zone.");
    each_zone(s, to, write_seconds);
    metrics_head(to, "coredns_dns_request_size_bytes", "histogram",
                 "Size of the EDNS0 UDP buffer in bytes (64K for TCP) per zone and protocol.");
    each_zone(s, to, write_request_bytes);
    metrics_head(to, "coredns_dns_response_size_bytes", "histogram",
                 "Size of the returned response in bytes.");
    each_zone(s, to, write_response_bytes);
    metrics_head(to, "coredns_dns_do_requests_total", "counter",
                 "Counter of DNS requests with DO bit set per zone.");
    each_zone(s, to, write_dnssec);
}

void counts_write(const struct dns_server *s, struct buf *to)
{
    write_questions(s, to);
    write_cache(s, to);
    write_forward(s, to);
    metrics_head(to, "coredns_kubernetes_dns_programming_duration_seconds", "histogram",
                 "Histogram of the time (in seconds) it took to program a dns instance.");
    write_histogram(to, "coredns_kubernetes_dns_programming_duration_seconds",
                    "service_kind=\"headless_with_selector\"", &s->programming, second_bounds,
                    ARRAY_LEN(second_bounds));
    metrics_counter(to, "coredns_reload_failed_total",
                    "Counter of the number of failed reload attempts.", s->n_reload_failures);
    metrics_process(to);
}
