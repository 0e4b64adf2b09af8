/* Keeps the ServiceCIDR "kubernetes", which has the ranges of --service-cluster-ip-range. Loop
 * thread. */
#ifndef KUBE_UPKEEP_DEFAULT_CIDR_H
#define KUBE_UPKEEP_DEFAULT_CIDR_H

#include "kube/storage/registry/registry.h"

struct kube_default_cidr;

/* `complete` runs once, later, when the object exists. Borrows `ranges` and `log`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_default_cidr_open(struct kube_registry *registry,
                                        const struct kube_address_ranges *ranges,
                                        struct log *log,
                                        void (*complete)(void *ctx),
                                        void *ctx,
                                        struct kube_default_cidr **ret_keeper);

/* `cb` runs once, later, when all is freed. */
void kube_default_cidr_close(struct kube_default_cidr *k, void (*cb)(void *ctx), void *ctx);

#endif
