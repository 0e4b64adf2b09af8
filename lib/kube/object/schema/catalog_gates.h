/* What feature gates and the emulated version mean for a catalog (catalog.h). */
#ifndef KUBE_SCHEMA_CATALOG_GATES_H
#define KUBE_SCHEMA_CATALOG_GATES_H

#include "kube/object/schema/catalog.h"

/* Borrows `gates`. Call before the catalog is used. */
void kube_catalog_set_gates(struct kube_catalog *c, const struct kube_gates *gates);
unsigned kube_catalog_minor(const struct kube_catalog *c);

/* The KUBE_SUB_* bits of `r` that are served. */
unsigned kube_catalog_subresources(const struct kube_catalog *c, const struct kube_resource *r);

#endif
