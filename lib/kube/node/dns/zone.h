/* A cluster's names as a zone: what the plugin `kubernetes` of a Corefile answers, by version 1.1.0
 * of Kubernetes' DNS specification. Question and objects in, records out. */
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

/* The longest of the zones in which the name is; NULL if there is none. */
const struct dns_name *dns_zones_match(const struct dns_zones *zones, const struct dns_name *name);

/* Questions that a plugin knows no answer to go on to the next one, ... */
struct dns_fallthrough {
    bool is_on;
    struct dns_zones zones; /* ... if they are in these; none: all */
};

bool dns_falls_through(const struct dns_fallthrough *f, const struct dns_name *name);

struct dns_zone_options {
    struct dns_zones zones;
    struct dns_name
        primary; /* where addresses have their names: the first that is no reverse zone */
    enum dns_pods pods;
    uint32_t ttl;
    bool endpoint_pod_names;
    bool no_endpoints;
    bool ignore_empty_service;
    const struct kvs_view *namespaces; /* those that are shown */
    size_t n_namespaces;               /* 0: all */
    struct dns_fallthrough fallthrough;
};

/* What this server is known by, for NS records. */
struct dns_self {
    const struct kube_ip *ips;
    size_t n_ips;
};

enum dns_result {
    DNS_RESULT_DONE,  /* the answer is written */
    DNS_RESULT_NEXT,  /* it is the next plugin's to answer */
    DNS_RESULT_CHASE, /* an alias is written; its target is another question */
};

/* Writes the answer to `q` behind what dns_write_begin wrote. `rng` decides with which endpoint a
 * service of many begins. Sets `ret_target` for DNS_RESULT_CHASE only. */
enum dns_result dns_zone_answer(const struct dns_zone_options *o,
                                const struct dns_cluster *c,
                                const struct dns_self *self,
                                const struct dns_query *q,
                                struct rng *rng,
                                struct dns_writer *w,
                                struct dns_name *ret_target);

#endif
