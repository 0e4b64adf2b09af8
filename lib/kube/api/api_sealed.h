/* What keeps access and admission closed while a stored object cannot be decrypted. The cache of
 * its resource is empty then, as if there were no such webhooks, quotas or Secrets. Loop thread. */
#ifndef KUBE_API_SEALED_H
#define KUBE_API_SEALED_H

#include "kube/api/api_int.h"

/* True if the call, whose route is known, was refused because its admission needs such a cache. */
bool api_sealed_refuse(struct api_call *c);

/* Marks a list of groups as incomplete while the custom ones are missing from it. Errors as
 * kube_extend_discovery. */
KVS_MUST_USE int api_sealed_tell(const struct kube_api *api, struct buf *json);

/* While the cache of Secrets is empty, the list of removed machines is read from the store. 0 if it
 * is known; API_WAITS; KVS_E_INVALID with `status` if the store has not answered, or if the list
 * cannot be read and the caller is a node. The call must have a client certificate. */
KVS_MUST_USE int api_sealed_read_removals(struct api_call *c, struct kube_status *status);

#endif
