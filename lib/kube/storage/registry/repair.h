/* Keeps the keys of services' addresses (kube/access/admission/address.h) true to the services.
 * Servers write both in one transaction; others may have written services without keys: an earlier
 * release, a kube-apiserver, somebody with a backup. Before a server takes requests, and now and
 * then after, keys that are missing are made and those of nobody deleted. The same goes for
 * IPAddress objects. Loop thread. */
#ifndef KUBE_REPAIR_H
#define KUBE_REPAIR_H

#include "kube/storage/registry/registry.h"

struct kube_repair;

/* `first` runs once, later, when the first round has ended, with its result. The registry is ready.
 * KVS_E_NOMEM. */
KVS_MUST_USE int kube_repair_open(struct kube_registry *registry,
                                  void (*first)(void *ctx, int status),
                                  void *ctx,
                                  struct kube_repair **ret_repair);

/* Begins nothing new; `cb` runs once, when all is freed: at once if nothing was under way. */
void kube_repair_close(struct kube_repair *r, void (*cb)(void *ctx), void *ctx);

#endif
