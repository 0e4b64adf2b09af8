/* How long a custom resource stays in memory after its definition is deleted. Whoever keeps a
 * pointer to it, its strings or its cache beyond the current callback must hold it. A hold covers
 * all versions of the definition. A new definition of the same name makes a new resource.
 *
 * On the definitions' thread. Each `r` may also be built in or NULL, but not a kube_custom_copy. */
#ifndef KUBE_CUSTOM_LIFETIME_H
#define KUBE_CUSTOM_LIFETIME_H

#include <stdbool.h>

struct kube_definitions;
struct kube_resource;

/* Returns `r`. */
const struct kube_resource *kube_resource_hold(const struct kube_resource *r);
void kube_resource_release(const struct kube_resource *r);

bool kube_resource_is_deleted(const struct kube_resource *r);
/* True if it is deleted, and nothing holds it but the caller's `n_holds`. */
bool kube_resource_is_abandoned(const struct kube_resource *r, unsigned n_holds);

/* Frees the deleted resources that nothing holds. Call it from a timer. NULL is allowed. */
void kube_definitions_sweep(struct kube_definitions *d);

#endif
