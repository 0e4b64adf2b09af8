/* Admission webhooks: calls the servers named in the cluster's configurations and applies their
 * patches and rejections. Loop thread. */
#ifndef KUBE_API_HOOK_H
#define KUBE_API_HOOK_H

#include "kube/api/api_int.h"

struct api_hooks;

/* KVS_E_NOMEM. */
KVS_MUST_USE int api_hooks_new(struct kube_api *api, struct api_hooks **ret_hooks);
void api_hooks_free(struct api_hooks *hooks); /* NULL is allowed */

/* Makes the call's request `q` run the webhooks, if there are any. */
void api_hooks_ask(struct api_call *c, struct kube_request *q);

#endif
