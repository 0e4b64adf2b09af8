/* The CEL variable `authorizer` of admission policies and webhook conditions. It returns the
 * server's own authorization decisions. Loop thread. */
#ifndef KUBE_API_AUTHORITY_H
#define KUBE_API_AUTHORITY_H

#include "kube/api/api_int.h"
#include "kube/object/cel/authorizer.h"
#include "kube/access/webhook/hooks.h"

/* In the request's arena; NULL if out of memory. If c->go_on is set and a decision has to be
 * awaited, c->go_on is cleared. The call then resumes when the decision arrives, and all results
 * computed without it are invalid. */
const struct kube_cel_authorizer *api_authority_new(struct api_call *c,
                                                    struct kube_request *q,
                                                    const struct kube_hook_request *request);

#endif
