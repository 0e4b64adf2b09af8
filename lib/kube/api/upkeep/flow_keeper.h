/* Maintains the standard flow schemas and priority levels. Creates missing ones, updates those that
 * no administrator has changed, and deletes those left by an earlier release. Sets the condition of
 * each flow schema that says whether its level exists. Loop thread. */
#ifndef KUBE_FLOW_KEEPER_H
#define KUBE_FLOW_KEEPER_H

#include "kube/storage/registry/registry.h"

struct kube_flow_keeper;

/* `complete` runs once, later, when all of them exist. Borrows `log`. KVS_E_NOMEM. */
KVS_MUST_USE int kube_flow_keeper_open(struct kube_registry *registry,
                                       struct log *log,
                                       void (*complete)(void *ctx),
                                       void *ctx,
                                       struct kube_flow_keeper **ret_keeper);

/* `cb` runs once, later, when all is freed; `complete` does not run any more. */
void kube_flow_keeper_close(struct kube_flow_keeper *k, void (*cb)(void *ctx), void *ctx);

#endif
