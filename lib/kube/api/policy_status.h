/* The status of ValidatingAdmissionPolicies: each generation is type-checked once. In Kubernetes
 * the controller manager does that; here the schemas and the compiler are at hand. Loop thread. */
#ifndef KUBE_POLICY_STATUS_H
#define KUBE_POLICY_STATUS_H

#include "base/log.h"
#include "kube/registry/registry.h"

struct kube_policy_status;

/* The registry is ready. Borrows `registry` and `log` until it is closed. KVS_E_NOMEM. */
KVS_MUST_USE int kube_policy_status_open(struct kube_registry *registry,
                                         struct log *log,
                                         struct kube_policy_status **ret_status);

/* `cb` runs once, later, when all is freed. */
void kube_policy_status_close(struct kube_policy_status *s, void (*cb)(void *ctx), void *ctx);

#endif
