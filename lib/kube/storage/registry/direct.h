/* Direct writes: those of a program that uses the store without an API server. They are allowed
 * only while an API server would do nothing more with them (docs/internals/decisions/017). Each API
 * server announces this in the value of its key under KUBE_SERVERS_PREFIX. Loop thread. */
#ifndef KUBE_REGISTRY_DIRECT_H
#define KUBE_REGISTRY_DIRECT_H

#include "kube/storage/registry/registry.h"

/* Below the registry's prefix. */
#define KUBE_SERVERS_PREFIX "masterleases/"

/* Appends the value for an API server's key. `setting` is a flag of that server which direct writes
 * cannot honour, or NULL. `plugins` are the bits of its enabled admission plugins. */
void kube_direct_announce(const char *setting, uint64_t plugins, struct buf *to);

/* Whether `resource` may be written now; `servers` is a current list of the API servers' keys. If
 * so, the registry takes over their disabled plugins. Otherwise `ret_status` says why not. */
KVS_MUST_USE bool kube_direct_allows(struct kube_registry *r,
                                     const struct kube_store_list *servers,
                                     const struct kube_resource *resource,
                                     struct kube_status *ret_status);

#endif
