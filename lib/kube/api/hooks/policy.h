/* ValidatingAdmissionPolicies at work: which bindings concern a request, with which parameters, and
 * what their policies say. Loop thread. */
#ifndef KUBE_API_POLICY_H
#define KUBE_API_POLICY_H

#include "kube/api/api_int.h"
#include "kube/object/cel/policy.h"
#include "kube/access/webhook/hooks.h"

struct api_policies;

/* KVS_E_NOMEM. */
KVS_MUST_USE int api_policies_new(struct kube_api *api, struct api_policies **ret_policies);
void api_policies_free(struct api_policies *policies); /* NULL is allowed */

/* What expressions see of a request, made in q->doc, with the objects as those of `resource`
 * (kube_hook_shape_of has them); without parameters. KVS_E_NOMEM. */
KVS_MUST_USE int api_policy_input(struct kube_api *api,
                                  struct kube_request *q,
                                  const struct kube_hook_request *request,
                                  const struct kube_resource *resource,
                                  struct kube_cel_policy_input *ret_input);

/* There is a binding. */
bool api_policies_exist(const struct api_policies *policies);

/* A cache with parameters for this request that has to be loaded first; NULL: there is none.
 * KVS_E_NOMEM. */
KVS_MUST_USE int api_policies_unread(struct api_policies *policies,
                                     const struct kube_hook_request *request,
                                     struct kube_cache **ret_cache);

/* After api_policies_unread: a version in which some policy wants to see the request's objects, and
 * in which they are not there yet; NULL: there is none. */
const struct kube_resource *api_policies_want(struct api_policies *policies,
                                              const struct kube_hook_request *request);

/* After api_policies_unread: some policy for this request asks what users may do. */
bool api_policies_ask(struct api_policies *policies, const struct kube_hook_request *request);

/* After api_policies_want has said NULL. Refused: KVS_E_INVALID with the request's status set.
 * KVS_E_NOMEM. */
KVS_MUST_USE int api_policies_judge(struct api_policies *policies,
                                    struct kube_request *q,
                                    const struct kube_hook_request *request);

#endif
