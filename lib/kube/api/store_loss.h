/* Notices that the store has been unavailable for some time. Loop thread. */
#ifndef KUBE_API_STORE_LOSS_H
#define KUBE_API_STORE_LOSS_H

#include "kube/storage/registry/registry.h"
#include "loop/loop.h"

/* Caller's storage. */
struct store_loss {
    struct loop_timer timer;
    struct kube_registry *registry;
    uint32_t limit_ms;
    uint64_t lost_ms;
    void (*cb)(struct store_loss *loss);
};

/* Calls `cb` once, when all health checks for `limit_ms` have failed. 0: never. */
void store_loss_start(struct store_loss *loss,
                      struct loop *loop,
                      struct kube_registry *registry,
                      uint32_t limit_ms,
                      void (*cb)(struct store_loss *loss));
/* Call it before the registry is closed. Does nothing if `loss` is zeroed. */
void store_loss_stop(struct store_loss *loss);

#endif
