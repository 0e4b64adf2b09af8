/* Compacts the store's history: each round drops what is older than the round before, so history
 * lasts one to two intervals. Several servers may do this on one store. Loop thread. */
#ifndef KUBE_API_COMPACTOR_H
#define KUBE_API_COMPACTOR_H

#include "base/log.h"
#include "kube/storage/registry/store.h"

/* Allocated and zeroed by the caller. It and the log must outlive the store. */
struct kube_compactor {
    struct kube_store *store;
    struct log *log;
    struct loop_timer timer;
    struct kube_store_barrier barrier;
    uint32_t interval_ms; /* 0: stopped */
    uint64_t revision;    /* of the last round; 0: none */
};

/* Does nothing if `interval_ms` is 0. */
void kube_compactor_start(struct kube_compactor *c,
                          struct loop *loop,
                          struct kube_store *store,
                          struct log *log,
                          uint32_t interval_ms);
/* Harmless if it has not been started. */
void kube_compactor_stop(struct kube_compactor *c);

#endif
