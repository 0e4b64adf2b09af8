/* Resources that a program only watches once it needs them. */
#ifndef KUBE_CLIENT_DEMAND_H
#define KUBE_CLIENT_DEMAND_H

#include "kube/storage/client/client.h"

/* Like kube_client_cache, but a client of an API server starts to follow the resource if necessary.
 * The cache may not be loaded yet. NULL if out of memory. */
struct kube_cache *kube_client_demand(struct kube_client *client,
                                      const struct kube_resource *resource);

#endif
