#include "kube/node/proxy/driver/limits.h"

#include <unistd.h>

#include "base/attr.h"
#include "kube/node/proxy/driver/sysctl.h"

/* The most connections per bucket of the conntrack hash table. */
enum { CONNECTIONS_OF_BUCKET = 4, MS_OF_S = 1000 };
/* On a machine with many cores, the table would take too much memory. */
enum { SCALED_MAX = 1 << 20 };

static void limit_set(const char *name, uint64_t value, struct log *log)
{
    struct kvs_error error = {0};

    if (sysctl_set(name, value, &error) != 0) {
        log_warn(log, "failed to set a conntrack parameter; keeping its current value",
                 LOG_STR("error", error.msg), LOG_U64("wanted", value));
    }
}

/* A higher limit that cannot be changed is good enough. */
static void limit_connections(const struct proxy_conntrack *wanted, struct log *log)
{
    long n_cores = sysconf(_SC_NPROCESSORS_ONLN);
    uint64_t max = (uint64_t)wanted->max_per_core * (uint64_t)(n_cores > 0 ? n_cores : 1);
    struct kvs_error error = {0};
    uint64_t now;

    max = max > SCALED_MAX ? SCALED_MAX : max;
    max = max < wanted->min ? wanted->min : max;
    if (sysctl_set("net/netfilter/nf_conntrack_max", max, &error) != 0 &&
        (sysctl_get("net/netfilter/nf_conntrack_max", &now, &error) != 0 || now < max)) {
        limit_set("net/netfilter/nf_conntrack_max", max, log);
        return;
    }
    if (sysctl_get("net/netfilter/nf_conntrack_buckets", &now, &error) == 0 &&
        now < max / CONNECTIONS_OF_BUCKET) {
        limit_set("net/netfilter/nf_conntrack_buckets", max / CONNECTIONS_OF_BUCKET, log);
    }
}

void conntrack_limit(const struct proxy_conntrack *wanted, struct log *log)
{
    const struct {
        const char *name;
        uint32_t ms;
    } times[] = {
        {"net/netfilter/nf_conntrack_tcp_timeout_established", wanted->tcp_established_ms},
        {"net/netfilter/nf_conntrack_tcp_timeout_close_wait", wanted->tcp_close_wait_ms},
        {"net/netfilter/nf_conntrack_udp_timeout", wanted->udp_ms},
        {"net/netfilter/nf_conntrack_udp_timeout_stream", wanted->udp_stream_ms},
    };

    if (wanted->max_per_core > 0) {
        limit_connections(wanted, log);
    }
    for (size_t i = 0; i < ARRAY_LEN(times); i++) {
        if (times[i].ms > 0) {
            limit_set(times[i].name, times[i].ms / MS_OF_S, log);
        }
    }
    if (wanted->tcp_be_liberal) {
        limit_set("net/netfilter/nf_conntrack_tcp_be_liberal", 1, log);
    }
}
