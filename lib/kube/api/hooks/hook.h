/* Admission webhooks: asks the servers that the cluster's configurations name what they think of an
 * object, and changes it as they say. Loop thread. */
#ifndef KUBE_API_HOOK_H
#define KUBE_API_HOOK_H

#include "kube/api/api_int.h"

struct api_hooks;

/* KVS_E_NOMEM. */
KVS_MUST_USE int api_hooks_new(struct kube_api *api, struct api_hooks **ret_hooks);
void api_hooks_free(struct api_hooks *hooks); /* NULL is allowed */

/* Has `q`, which belongs to the call, ask the webhooks, if there are any. */
void api_hooks_ask(struct api_call *c, struct kube_request *q);

#endif
