/* The variable `authorizer` of admission policies and of webhooks' conditions: what it says is what
 * the server itself would decide. Loop thread. */
#ifndef KUBE_API_AUTHORITY_H
#define KUBE_API_AUTHORITY_H

#include "kube/api/api_int.h"
#include "kube/object/cel/authorizer.h"
#include "kube/access/webhook/hooks.h"

/* In the request's arena; NULL if out of memory. While c->go_on is set, a decision that has to be
 * waited for clears it: the call goes on when it is there, and all that was found out without it is
 * void. */
const struct kube_cel_authorizer *api_authority_new(struct api_call *c,
                                                    struct kube_request *q,
                                                    const struct kube_hook_request *request);

#endif
