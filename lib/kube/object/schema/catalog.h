/* All resources that a server has: the built-in ones first, then the custom ones, which come and go
 * while it runs. Routing and discovery use it.
 *
 * A NULL catalog has no custom resources. Results are valid until the next kube_catalog_set; custom
 * resources themselves live as long as their owner keeps them. One thread. */
#ifndef KUBE_CATALOG_H
#define KUBE_CATALOG_H

#include "base/attr.h"
#include "kube/object/schema/resource.h"

struct kube_catalog;

/* NULL if out of memory. */
KVS_MUST_USE struct kube_catalog *kube_catalog_new(void);
void kube_catalog_free(struct kube_catalog *c); /* NULL is allowed */

/* Replaces all custom resources; borrows them, not the array. KVS_E_NOMEM: nothing has changed. */
KVS_MUST_USE int
kube_catalog_set(struct kube_catalog *c, const struct kube_resource *const *custom, size_t n);

/* Stops serving the built-in resources that are true in `hidden`, by kube_resource_index; borrowed.
 * They are no longer found, and versions and groups without any other are not listed;
 * kube_catalog_at still has them. KVS_E_NOMEM. */
KVS_MUST_USE int kube_catalog_hide(struct kube_catalog *c, const bool *hidden);
bool kube_catalog_serves(const struct kube_catalog *c, const struct kube_resource *r);

/* Increases with each change; data derived from another generation is outdated. */
uint64_t kube_catalog_generation(const struct kube_catalog *c);

/* Custom ones are in the order of group, version (the preferred one first) and name. */
size_t kube_catalog_count(const struct kube_catalog *c);
const struct kube_resource *kube_catalog_at(const struct kube_catalog *c, size_t i);

/* NULL if there is none. */
const struct kube_resource *kube_catalog_find(const struct kube_catalog *c,
                                              struct kvs_view group,
                                              struct kvs_view version,
                                              struct kvs_view plural);

/* Named groups: the built-in ones, then those that have only custom resources, by name. */
size_t kube_catalog_group_count(const struct kube_catalog *c);
const struct kube_group *kube_catalog_group_at(const struct kube_catalog *c, size_t i);
const struct kube_group *kube_catalog_group_find(const struct kube_catalog *c,
                                                 struct kvs_view name);

/* Kubernetes' order of versions: v2, v1, v2beta1, v1beta1, v1alpha1, then others by name. Below 0:
 * `a` comes first. */
int kube_version_order(const char *a, const char *b);

#endif
