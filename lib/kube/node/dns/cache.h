/* The `cache` plugin: keeps upstream responses for their TTL. Positive and negative responses have
 * separate capacities, each with LRU eviction. */
#ifndef KUBE_DNS_CACHE_H
#define KUBE_DNS_CACHE_H

#include "base/list.h"
#include "base/map.h"
#include "kube/node/dns/config.h"

enum dns_cache_kind { DNS_CACHE_SUCCESS, DNS_CACHE_DENIAL, DNS_CACHE_KIND_COUNT };

struct dns_cache {
    const struct dns_cache_options *options;
    uint64_t seed; /* of hashes: clients choose the names */
    struct map entries;
    struct list order[DNS_CACHE_KIND_COUNT]; /* most recently used last */
    size_t n[DNS_CACHE_KIND_COUNT];
    uint64_t n_hits[DNS_CACHE_KIND_COUNT];
    uint64_t n_misses;
    uint64_t n_evicted;
    uint64_t n_stale;
};

/* Borrows the options. */
void dns_cache_init(struct dns_cache *c, const struct dns_cache_options *options, uint64_t seed);
void dns_cache_fini(struct dns_cache *c);

/* The cached response and its remaining TTL in seconds. With `stale`, may return an expired one,
 * with TTL 0. Borrowed until the cache changes; empty if there is none. */
struct kvs_view dns_cache_get(
    struct dns_cache *c, const struct dns_query *q, uint64_t now_s, bool stale, uint32_t *ret_ttl);

/* Stores a copy of an upstream response if it is cacheable, and returns its TTL. */
uint32_t dns_cache_put(struct dns_cache *c,
                       const struct dns_query *q,
                       struct kvs_view message,
                       uint64_t now_s);

#endif
