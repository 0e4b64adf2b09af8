/* Reconciles CustomResourceDefinitions. A new one is established if its names are free. The objects
 * of a deleted one are deleted before it is removed. Any number of servers may run this at the same
 * time. Loop thread. */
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
