/* The default roles and bindings (kube/access/auth/policy.h), brought up to date at each start, by
 * whichever API server comes. Those that are missing or lack something are written side by side.
 * Loop thread.
 */
#ifndef KUBE_BOOTSTRAP_POLICY_H
#define KUBE_BOOTSTRAP_POLICY_H

#include "kube/storage/registry/registry.h"

/* The namespaces have been created. `cb` runs once, later, when the caches show the result: 0, or
 * why something could not be written. KVS_E_NOMEM. */
KVS_MUST_USE int bootstrap_policy_start(struct kube_registry *registry,
                                        void (*cb)(void *ctx, int status),
                                        void *ctx);

#endif
