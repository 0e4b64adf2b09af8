/* Which claims a pod uses. */
#ifndef KUBE_CONTROLLERS_POD_CLAIMS_H
#define KUBE_CONTROLLERS_POD_CLAIMS_H

#include <stdbool.h>

#include "kube/control/runner/control.h"

/* A quick check without parsing. False: the pod has no claims. */
bool pod_may_have_claims(const struct kube_item *pod);

/* True in the phases Succeeded and Failed. */
bool pod_has_ended(const struct kube_item *pod);

/* True if the pod uses this claim of its namespace, by name or as an ephemeral volume. */
bool pod_names_claim(struct control_sync *s, const struct kube_item *pod, struct kvs_view claim);

/* Calls `fn` for each claim that the pod (parsed) uses. */
typedef void pod_claim_fn(struct control_sync *s, struct kvs_view claim, void *ctx);
void pod_each_claim(struct control_sync *s, yyjson_mut_val *pod, pod_claim_fn *fn, void *ctx);

#endif
