/* How much of the store a registry's caches hold. They are loaded at the start, and again if the
 * store has compacted changes that they have not seen. Caches of events and of custom resources are
 * loaded separately, and do not count here. Loop thread. */
#ifndef KUBE_REGISTRY_LOADING_H
#define KUBE_REGISTRY_LOADING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "kube/object/schema/resource.h"

struct kube_registry;

enum kube_loaded {
    KUBE_LOADED_NOTHING,
    /* Everything but pods, workloads and ConfigMaps, which take most of the time. The loaded caches
     * are complete, but stay at the list's revision until the rest has been loaded. A small cluster
     * skips this state. */
    KUBE_LOADED_EARLY,
    KUBE_LOADED_ALL,
};

struct kube_loading_wait {
    struct list node; /* the owner cancels the wait with list_remove */
    void (*cb)(struct kube_loading_wait *w);
};

enum kube_loaded kube_registry_loaded(const struct kube_registry *r);

/* How often the loading has begun; at least 1. */
uint64_t kube_registry_n_loads(const struct kube_registry *r);

/* True if some cache stays empty because one of its objects cannot be decrypted. */
bool kube_registry_has_sealed(const struct kube_registry *r);

/* The callback runs once, when more has been loaded; the node is an empty list again by then. A
 * wait must be canceled before the registry is closed. */
void kube_registry_await_more(struct kube_registry *r, struct kube_loading_wait *w);

/* True if admission needs only early caches for this resource. The users of leases and nodes have
 * deadlines, so they do not wait for the rest. */
bool kube_is_admitted_early(const struct kube_resource *resource);

#endif
