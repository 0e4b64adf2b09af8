/* Shows one listener what the registry's watch of the store delivers: the events of all keys below
 * its prefix, as they are stored. Loop thread. */
#ifndef KUBE_REGISTRY_TAP_H
#define KUBE_REGISTRY_TAP_H

#include "base/buf.h"
#include "kvstore/client.h"

struct kube_registry;

/* All events after the revision `from`, up to and including `to`. */
struct kube_tap_span {
    uint64_t from;
    uint64_t to;
    const struct kvs_event *events;
    size_t n_events;
};

struct kube_tap {
    /* Runs when the caches of built-in resources have the events. A span begins where the last one
     * ended, unless the registry has listed the store in between. */
    void (*cb)(struct kube_tap *tap, const struct kube_tap_span *span);
};

/* Set it before the loop turns. NULL removes it, at any time. */
void kube_registry_set_tap(struct kube_registry *r, struct kube_tap *tap);
struct kube_tap *kube_registry_tap(const struct kube_registry *r);

/* Puts the value that a recent event has replaced or deleted into the empty `to`, from a cache.
 * KVS_E_FUTURE_REV: that of a custom resource does not have the event yet. KVS_E_NOT_FOUND: none
 * has it, or it may be encrypted in the store. KVS_E_NOMEM. */
KVS_MUST_USE int
kube_registry_replaced(struct kube_registry *r, const struct kvs_kv *kv, struct buf *to);

#endif
