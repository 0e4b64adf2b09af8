/* Nobody gives what they do not have: who writes a role has to be allowed all that it allows, who
 * binds one likewise, unless they may `escalate` or `bind` it. As Kubernetes' registry of RBAC. */
#ifndef KUBE_AUTH_ESCALATION_H
#define KUBE_AUTH_ESCALATION_H

#include "kube/access/auth/authorizer.h"

/* `object`, a role or binding of `resource`, is about to be stored in `namespace`; `old` is what
 * was there, or NULL. Any other resource passes. KVS_E_INVALID with `status` set; KVS_E_NOMEM. The
 * thread of the authorizer. */
KVS_MUST_USE int kube_escalation_check(struct kube_authorizer *a,
                                       const struct kube_user *user,
                                       const struct kube_resource *resource,
                                       struct kvs_view namespace,
                                       struct kvs_view name_in_url, /* empty in a POST */
                                       yyjson_mut_val *object,
                                       yyjson_mut_val *old,
                                       struct kube_status *status);

/* True for an update that changes only what the garbage collector does. `old` may be NULL. */
bool kube_escalation_only_upkeep(yyjson_mut_val *object, yyjson_mut_val *old);

#endif
