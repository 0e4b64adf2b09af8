/* /livez, /readyz, /healthz: is the process well, can it serve, and the old question for both. Each
 * is a list of checks, shown if one fails or on demand (?verbose), and each check has a path of its
 * own (/readyz/etcd). Texts of k8s.io/apiserver/pkg/server/healthz. Pure; any thread. */
#ifndef KUBE_HEALTH_H
#define KUBE_HEALTH_H

#include <stdbool.h>

#include "base/buf.h"

/* The pages that a check is on. */
enum kube_health_page {
    KUBE_HEALTH_LIVE = 1,
    KUBE_HEALTH_READY = 2,
    KUBE_HEALTH_OLD = 4,
    KUBE_HEALTH_ALL = 7,
};

struct kube_health_check {
    const char *name;
    unsigned pages; /* enum kube_health_page */
    bool (*is_well)(const void *ctx);
};

/* Appends the text of `path`, as the checks (ended by one without a name) say it. Returns the
 * answer's code, 200 or 500; 0 if the path is no such page. */
unsigned kube_health(const struct kube_health_check *checks,
                     const void *ctx,
                     struct kvs_view path,
                     struct kvs_view query,
                     struct buf *to);

/* Appends the text of /metrics/slis. The checks are cheap, so each scrape runs them. */
void kube_health_metrics(const struct kube_health_check *checks, const void *ctx, struct buf *to);

/* Writes path number `i` of those that kube_health answers; false behind the last. */
bool kube_health_path(const struct kube_health_check *checks, size_t i, char *to, size_t size);

#endif
