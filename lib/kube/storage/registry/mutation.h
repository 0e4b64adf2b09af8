/* What mutating admission needs of a request: typed patches, and a second run of the plugins. Loop
 * thread. */
#ifndef KUBE_REGISTRY_MUTATION_H
#define KUBE_REGISTRY_MUTATION_H

#include "kube/storage/registry/registry.h"

/* Replaces `*object` with a patched and defaulted copy. `patch` is a JSON patch if it is a list,
 * otherwise an apply configuration. A failed "test" operation changes nothing. Errors are described
 * in `why`, which is empty. KVS_E_INVALID: the patch does not apply. KVS_E_MALFORMED: the result of
 * a JSON patch is not a `type`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_request_mutate(struct kube_request *q,
                                     const struct kube_resource *type,
                                     yyjson_mut_val *patch,
                                     yyjson_mut_val **object,
                                     struct buf *why);

/* Runs the mutating plugins again, so that they cover what policies and webhooks have added.
 * KVS_E_INVALID with q->status set; KVS_E_NOMEM. */
KVS_MUST_USE int kube_request_readmit(struct kube_request *q, bool *ret_changed);

#endif
