/* The names that kubectl's users give a resource. */
#ifndef KUBE_SCHEMA_CATALOG_RESOLVE_H
#define KUBE_SCHEMA_CATALOG_RESOLVE_H

#include "kube/object/schema/catalog.h"

/* Finds "deploy", "Deployment", "deployments.apps" or "deployments.v1.apps". The beginning of a
 * group is enough. NULL if no such resource is served. */
const struct kube_resource *kube_catalog_resolve(const struct kube_catalog *c,
                                                 struct kvs_view text);

#endif
