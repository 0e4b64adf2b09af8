/* Shows one listener what the registry's watch of the store delivers: the events of all keys below
 * its prefix, as they are stored, with their previous values. Loop thread. */
#ifndef KUBE_REGISTRY_TAP_H
#define KUBE_REGISTRY_TAP_H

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
    /* Runs before the caches change. A span begins where the last one ended, unless the registry
     * has listed the store in between. */
    void (*cb)(struct kube_tap *tap, const struct kube_tap_span *span);
};

/* Set it before the loop turns. NULL removes it, at any time. */
void kube_registry_set_tap(struct kube_registry *r, struct kube_tap *tap);
struct kube_tap *kube_registry_tap(const struct kube_registry *r);

#endif
