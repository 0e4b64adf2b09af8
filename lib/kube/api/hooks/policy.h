/* Enforces admission policies: finds the bindings that match a request and their
 * parameters, and evaluates their policies. Loop thread, or its batches (policy_batch.c). */
#ifndef KUBE_API_POLICY_H
#define KUBE_API_POLICY_H

#include "kube/api/api_int.h"
#include "kube/object/cel/policy.h"
#include "kube/access/webhook/hooks.h"

struct api_policies;

/* The mutating or the validating ones. KVS_E_NOMEM. */
KVS_MUST_USE int api_policies_new(struct kube_api *api,
                                  enum kube_hook_stage stage,
                                  struct api_policies **ret_policies);
void api_policies_free(struct api_policies *policies); /* NULL is allowed */

/* Builds the CEL variables of a request in q->doc, without parameters. The objects are in the
 * version `resource` (from kube_hook_shape_of). KVS_E_NOMEM. */
KVS_MUST_USE int api_policy_input(struct kube_api *api,
                                  struct kube_request *q,
                                  const struct kube_hook_request *request,
                                  const struct kube_resource *resource,
                                  struct kube_cel_policy_input *ret_input);

/* True if any binding exists. */
bool api_policies_exist(const struct api_policies *policies);

/* Finds a cache of parameters that must be loaded before this request is evaluated; NULL: none.
 * KVS_E_NOMEM. */
KVS_MUST_USE int api_policies_unread(struct api_policies *policies,
                                     const struct kube_hook_request *request,
                                     struct kube_cache **ret_cache);

/* After api_policies_unread: a version that a policy needs and that the request's objects are not
 * yet converted to; NULL: none. */
const struct kube_resource *api_policies_want(struct api_policies *policies,
                                              const struct kube_hook_request *request);

/* After api_policies_unread: true if a matching policy uses `authorizer`. */
bool api_policies_ask(struct api_policies *policies, const struct kube_hook_request *request);

/* After api_policies_want has returned NULL. A rejection is KVS_E_INVALID with the request's status
 * set. KVS_E_NOMEM. */
KVS_MUST_USE int api_policies_judge(struct api_policies *policies,
                                    struct kube_request *q,
                                    const struct kube_hook_request *request);

/* The hook for writes of policies and bindings: the user must be allowed to read the parameters. */
KVS_MUST_USE int api_policy_access(struct kube_request *q, enum kube_hook_stage stage);

#endif
