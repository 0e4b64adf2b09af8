/* Managed fields and the packing of pods are a large part of a write's cost, and change nothing
 * that a controller decides. Only layouts with the feature "bookkeeping" have them. */
#include "cluster.h"
#include "kube/object/cache/cache_pack.h"
#include "kube/object/managed/managed_fields.h"
#include "sandbox.h"

SIM_REPLACES(kube_managed_update);
SIM_REPLACES(cache_pack);

int __wrap_kube_managed_update(const struct kube_manager *m,
                               yyjson_mut_val *old,
                               yyjson_mut_val *object)
{
    return cluster_has("bookkeeping") ? __real_kube_managed_update(m, old, object) : 0;
}

void __wrap_cache_pack(struct kube_cache *c, struct kube_item *item, const struct kube_item *old)
{
    if (cluster_has("bookkeeping")) {
        __real_cache_pack(c, item, old);
    }
}
