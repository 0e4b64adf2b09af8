/* What some rules allow and others do not: permission by permission, and put together again as
 * rules for people to read. For escalation checks, and for adding what a default role lacks.
 *
 * Pure; any thread. */
#ifndef KUBE_AUTH_MISSING_H
#define KUBE_AUTH_MISSING_H

#include "kube/access/auth/rule.h"

/* A role of a hostile client may hold more combinations than could ever be looked at. */
#define RBAC_PERMISSIONS_MAX 100000
#define RBAC_LACKS_MAX       1000

/* Verbs on one resource, or one verb on one path. */
struct rbac_lack {
    struct kube_access of; /* verb: the first one */
    struct kvs_view *verbs;
    size_t n_verbs;
};

struct rbac_missing {
    struct rbac_lack *at; /* in the arena */
    size_t n;
    bool too_many; /* not all were looked at */
};

/* Is this permission there already? */
typedef bool rbac_has_fn(void *ctx, const struct kube_access *permission);

/* Adds to `missing` (all zero at first) what `wanted` has and `has` has not. Borrows from `wanted`.
 * KVS_E_NOMEM. */
KVS_MUST_USE int rbac_missing_add(struct rbac_missing *missing,
                                  struct arena *arena,
                                  const struct rbac_rules *wanted,
                                  struct kvs_view namespace,
                                  rbac_has_fn *has,
                                  void *ctx);

/* Appends `{APIGroups:[""], Resources:["pods"], Verbs:["get" "list"]}`, a line for each, sorted. */
void rbac_missing_write(const struct rbac_missing *missing, struct buf *to);

#endif
