/* The `kubernetes` plugin: a cluster's names as a zone, by version 1.1.0 of Kubernetes' DNS
 * specification. Query and objects in, records out. */
#ifndef KUBE_DNS_ZONE_H
#define KUBE_DNS_ZONE_H

#include "base/rand.h"
#include "kube/node/dns/cluster.h"
#include "kube/node/dns/message.h"

enum dns_pods { DNS_PODS_DISABLED, DNS_PODS_INSECURE, DNS_PODS_VERIFIED };

/* Names of zones; borrowed. */
struct dns_zones {
    const struct dns_name *names;
    size_t n;
};

/* The longest zone that contains the name; NULL if there is none. */
const struct dns_name *dns_zones_match(const struct dns_zones *zones, const struct dns_name *name);

/* Queries that a plugin cannot answer pass to the next one, ... */
struct dns_fallthrough {
    bool is_on;
    struct dns_zones zones; /* ... if they are in these; none: all */
};

bool dns_falls_through(const struct dns_fallthrough *f, const struct dns_name *name);

struct dns_zone_options {
    struct dns_zones zones;
    struct dns_name primary; /* for PTR targets: the first that is not a reverse zone */
    enum dns_pods pods;
    uint32_t ttl;
    bool endpoint_pod_names;
    bool no_endpoints;
    bool ignore_empty_service;
    const struct kvs_view *namespaces; /* those that are shown */
    size_t n_namespaces;               /* 0: all */
    struct dns_fallthrough fallthrough;
};

/* This server's addresses, for NS records. */
struct dns_self {
    const struct kube_ip *ips;
    size_t n_ips;
};

enum dns_result {
    DNS_RESULT_DONE,  /* the answer is written */
    DNS_RESULT_NEXT,  /* the next plugin answers */
    DNS_RESULT_CHASE, /* a CNAME is written; resolve its target next */
};

/* Writes the response to `q` after what dns_write_begin wrote. `rng` chooses the first endpoint of
 * a service that has several. Sets `ret_target` for DNS_RESULT_CHASE only. */
enum dns_result dns_zone_answer(const struct dns_zone_options *o,
                                const struct dns_cluster *c,
                                const struct dns_self *self,
                                const struct dns_query *q,
                                struct rng *rng,
                                struct dns_writer *w,
                                struct dns_name *ret_target);

#endif
