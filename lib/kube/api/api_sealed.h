/* What keeps access and admission closed while a stored object cannot be decrypted. The cache of
 * its resource is empty then, as if there were no such webhooks, quotas or Secrets. Loop thread. */
#ifndef KUBE_API_SEALED_H
#define KUBE_API_SEALED_H

#include "kube/api/api_int.h"

/* True if the call, whose route is known, was refused because its admission needs such a cache. */
bool api_sealed_refuse(struct api_call *c);

/* While the cache of Secrets is empty, the list of removed machines is read from the store. 0 if it
 * is known; API_WAITS; KVS_E_INVALID with `status` if the store has not answered. */
KVS_MUST_USE int api_sealed_read_removals(struct api_call *c, struct kube_status *status);

#endif
