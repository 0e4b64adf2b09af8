/* What becomes of CustomResourceDefinitions: a new one gets its names if nobody has them, and is
 * established with that; before a deleted one goes, its objects are deleted. Any number of servers
 * may do so at a time. Loop thread. */
#ifndef KUBE_DEFINER_H
#define KUBE_DEFINER_H

#include "base/log.h"
#include "kube/storage/registry/registry.h"

struct kube_definer;

/* The registry is ready. Borrows `registry` and `log` until it is closed. KVS_E_NOMEM. */
KVS_MUST_USE int kube_definer_open(struct kube_registry *registry,
                                   struct log *log,
                                   struct kube_definer **ret_definer);

/* `cb` runs once, later, when all is freed. */
void kube_definer_close(struct kube_definer *d, void (*cb)(void *ctx), void *ctx);

#endif
