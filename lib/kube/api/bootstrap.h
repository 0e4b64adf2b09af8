/* What a cluster has from its first moment: the namespaces that everything else lives in, and the
 * default roles, the priority classes of its own parts, and the ConfigMap that says since when uses
 * of tokens are recorded. Created if they are not there, by whichever API server comes first. Loop
 * thread. */
#ifndef KUBE_BOOTSTRAP_H
#define KUBE_BOOTSTRAP_H

#include <stdbool.h>

#include "kube/storage/registry/registry.h"

struct kube_bootstrap;

/* `cb` runs once, later: 0, or why something could not be created. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_bootstrap_start(struct kube_registry *registry, void (*cb)(void *ctx, int status), void *ctx);

/* One of them, other than a role, is not there any more, as the caches see it. */
bool kube_bootstrap_is_missing(struct kube_registry *registry);

/* Makes those again; roles are an administrator's to delete, until the next start. As above. */
KVS_MUST_USE int kube_bootstrap_restore(struct kube_registry *registry,
                                        void (*cb)(void *ctx, int status),
                                        void *ctx);

#endif
