/* Amounts of resources by name: what pods ask for, what limits and quotas allow. Sorted by name. */
#ifndef KUBE_AMOUNTS_H
#define KUBE_AMOUNTS_H

#include "base/arena.h"
#include "base/buf.h"
#include "kube/object/json/json.h"
#include "kube/object/text/quantity.h"

struct kube_amount {
    struct kvs_view name; /* borrows from the object, or is a literal */
    struct kube_quantity value;
};

struct kube_amounts {
    struct arena *arena; /* of the items */
    struct kube_amount *items;
    size_t n;
    size_t capacity;
    bool failed; /* out of memory */
};

struct kube_amounts kube_amounts_make(struct arena *arena);

/* Appends; sort before anything is looked up. */
void kube_amounts_add(struct kube_amounts *a, struct kvs_view name, struct kube_quantity value);
void kube_amounts_sort(struct kube_amounts *a);

/* The amounts of a map like resources.requests; what is none is left out. */
struct kube_amounts kube_amounts_read(struct arena *arena, yyjson_mut_val *map);

/* NULL if absent. */
const struct kube_amount *kube_amounts_find(const struct kube_amounts *a, struct kvs_view name);

/* What a pod needs of each resource, "requests" or "limits": all its containers together, or the
 * greatest of those that run before them, with the sidecars that run by then. `overhead`: what its
 * runtime needs is added. Pod-level amounts replace those of the containers. */
struct kube_amounts
kube_amounts_of_pod(struct arena *arena, yyjson_mut_val *pod, const char *which, bool overhead);

/* The same without pod-level amounts and overhead. */
struct kube_amounts
kube_amounts_of_containers(struct arena *arena, yyjson_mut_val *spec, const char *which);

/* Whether spec.resources has requests or limits, and whether it may name a resource. */
bool kube_pod_has_own_amounts(yyjson_mut_val *spec);
bool kube_amount_is_pod_level(struct kvs_view name);

/* A pod's total requests, with overhead. Both lists name the same resources. */
struct kube_requests {
    struct kube_amounts stated;
    struct kube_amounts with_defaults;
};

/* In `with_defaults`, a container that omits a resource of `defaults` requests that amount. */
struct kube_requests kube_requests_read(struct arena *arena,
                                        yyjson_mut_val *spec,
                                        const struct kube_amount *defaults,
                                        size_t n_defaults);

/* Appends the canonical text of an amount. */
void kube_amount_print(const struct kube_quantity *value, struct buf *out);

#endif
