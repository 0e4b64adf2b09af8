/* The configuration in a Corefile: server blocks, each with the options of its plugins. Plugins run
 * in a fixed order, not in the file's (chain.h).
 *
 * Immutable once it is read. Everything lives in its arena. */
#ifndef KUBE_DNS_CONFIG_H
#define KUBE_DNS_CONFIG_H

#include "kube/node/dns/corefile.h"
#include "kube/node/dns/rewrite.h"
#include "kube/node/dns/template.h"
#include "kube/node/dns/zone.h"

enum { DNS_HOST_MAX = 64 };

struct dns_place {
    char host[DNS_HOST_MAX]; /* a numeric address; "": all */
    uint16_t port;
};

/* A zone and the port at which the block answers for it. */
struct dns_key {
    struct dns_name zone;
    uint16_t port;
};

struct dns_cache_options {
    bool is_on;
    struct dns_zones zones; /* none: all */
    size_t success_max;     /* capacity, in responses */
    size_t denial_max;
    uint32_t success_ttl; /* maximum and minimum, in seconds */
    uint32_t success_ttl_min;
    uint32_t denial_ttl;
    uint32_t denial_ttl_min;
    uint32_t failure_ttl; /* of SERVFAIL */
    uint32_t stale_s;     /* how long an expired response is a fallback; 0: off */
    bool keep_ttl;
    bool no_success;
    bool no_denial;
    struct dns_zones no_success_zones; /* where `no_success` applies; none: everywhere */
    struct dns_zones no_denial_zones;
};

enum dns_policy { DNS_POLICY_RANDOM, DNS_POLICY_ROUND_ROBIN, DNS_POLICY_SEQUENTIAL };

struct dns_upstream {
    struct dns_place place;
    bool tls;
};

struct dns_forward_options {
    struct dns_name from;
    struct dns_zones except;
    const struct dns_upstream *to;
    size_t n_to;
    enum dns_policy policy;
    unsigned max_fails;
    uint32_t health_check_ms;
    bool health_check_plain; /* without "recursion desired" */
    struct dns_name health_check_name;
    unsigned max_concurrent; /* 0: no limit */
    bool force_tcp;
    bool prefer_udp;
    const char *tls_name;
    const char *tls_cert;
    const char *tls_key;
    const char *tls_ca;
};

struct dns_hosts_options {
    bool is_on;
    const char *file; /* NULL: inline lines alone */
    const char *lines;
    struct dns_zones zones;
    uint32_t ttl;
    uint32_t reload_ms; /* 0: never */
    bool no_reverse;
    struct dns_fallthrough fallthrough;
};

/* Which responses are logged. */
enum dns_log_class {
    DNS_LOG_SUCCESS = 1,
    DNS_LOG_DENIAL = 2,
    DNS_LOG_ERROR = 4,
    DNS_LOG_ALL = 7,
};

struct dns_log_rule {
    struct dns_name zone;
    const char *format;
    unsigned classes;
};

enum dns_acl_action { DNS_ACL_ALLOW, DNS_ACL_BLOCK, DNS_ACL_FILTER, DNS_ACL_DROP };

struct dns_acl_rule {
    struct dns_zones zones;
    enum dns_acl_action action;
    const uint16_t *types;
    size_t n_types; /* 0: all */
    const struct kube_ip_range *nets;
    size_t n_nets; /* 0: all */
};

struct dns_block {
    const struct dns_key *keys;
    size_t n_keys;
    struct dns_zones zones; /* of the keys */
    const struct dns_place *bind;
    size_t n_bind; /* 0: all addresses */

    const struct dns_zone_options *kubernetes; /* this and the following: NULL if absent */
    const struct dns_place *health;
    uint32_t lameduck_ms;
    const struct dns_place *ready;
    const struct dns_place *prometheus;
    bool errors;
    bool loop;
    bool loadbalance;
    bool debug;
    bool autopath;
    unsigned udp_bytes_max; /* bufsize; 0: the client's size */
    struct dns_cache_options cache;
    struct dns_hosts_options hosts;
    const struct dns_forward_options *forwards;
    size_t n_forwards;
    const struct dns_rewrite *rewrites;
    size_t n_rewrites;
    const struct dns_template *templates;
    size_t n_templates;
    const struct dns_log_rule *logs;
    size_t n_logs;
    const struct dns_acl_rule *acls;
    size_t n_acls;
};

/* Access to the cluster; shared by all blocks. */
struct dns_cluster_options {
    bool is_on;
    bool endpoints;
    bool pods;
    bool pod_names;
    const char *kubeconfig; /* NULL: from the server's options */
    const char *context;
    const char *labels; /* selector of services; NULL: all */
    const char *namespace_labels;
};

struct dns_config {
    struct arena arena;
    struct dns_pattern *patterns; /* all compiled patterns */
    const struct dns_block *blocks;
    size_t n_blocks;
    struct dns_cluster_options cluster;
    uint32_t reload_ms; /* 0: the file is read once */
    uint32_t reload_jitter_ms;
};

/* `port` is the default for zones without one. `source->import` also reads /etc/resolv.conf.
 * KVS_E_INVALID with file and line in `error`, KVS_E_IO. */
KVS_MUST_USE int dns_config_read(const struct corefile_source *source,
                                 uint16_t port,
                                 struct dns_config *ret_config,
                                 struct kvs_error *error);
void dns_config_fini(struct dns_config *c);

/* The block that serves a name at a listen address, and its matching key; NULL if there is none. */
const struct dns_block *dns_config_match(const struct dns_config *c,
                                         const struct dns_place *place,
                                         const struct dns_name *name,
                                         const struct dns_key **ret_key);

/* The i-th distinct listen address of all blocks; false past the last. */
bool dns_config_place(const struct dns_config *c, size_t i, struct dns_place *ret_place);

#endif
