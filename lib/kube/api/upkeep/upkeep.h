/* Recreates the initial objects of a cluster (bootstrap.h) when they are deleted. Without the
 * namespace of node leases, for example, all nodes would be considered dead. Also restores the
 * ConfigMap of upkeep/trust.h, and updates it when the CAs change. Loop thread. */
#ifndef KUBE_UPKEEP_H
#define KUBE_UPKEEP_H

#include "kube/api/upkeep/trust.h"
#include "kube/storage/registry/registry.h"

struct kube_upkeep;

/* The first objects have been created. Borrows `log` and what `trust` points to until it is closed.
 * KVS_E_NOMEM. */
KVS_MUST_USE int
kube_upkeep_open(const struct kube_trust *trust, struct log *log, struct kube_upkeep **ret_upkeep);

/* `cb` runs once, later, when all is freed. */
void kube_upkeep_close(struct kube_upkeep *u, void (*cb)(void *ctx), void *ctx);

#endif
