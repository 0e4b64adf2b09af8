/* Tells the topology manager on which NUMA nodes a pod's devices can be. */
#include <string.h>

#include "base/alloc.h"
#include "base/error.h"
#include "kube/node/kubelet/containers.h"
#include "kube/node/kubelet/driver/devices/devices_int.h"
#include "kube/object/pod/resource_claims.h"

static struct kube_amounts limits_of(const struct pod *p, const char *name, struct arena *arena)
{
    struct kubelet_containers all = kubelet_containers(pod_object(p));
    yyjson_mut_val *container;

    if (name == NULL) {
        return kube_amounts_of_containers(arena, all.spec, "limits");
    }
    do {
        container = kubelet_containers_next(&all);
    } while (container != NULL && !kube_json_is(container, "name", name));
    return kube_amounts_read(arena, kube_json_get(kube_json_get(container, "resources"), "limits"));
}

int devices_add_hints(struct pod *p,
                      const char *container,
                      struct kubelet_numa_merge *to,
                      bool *may_change,
                      struct kvs_error *error)
{
    struct device_inventory *all = &p->kubelet->devices->inventory;
    ARENA(arena);
    const struct kube_amounts limits = limits_of(p, container, &arena);

    for (const struct kube_amount *a = limits.items; limits.n > 0 && a < limits.items + limits.n;
         a++) {
        const struct device_resource *r = inventory_find(all, a->name);
        struct kubelet_numa_stock *stock;

        if (r == NULL || a->value.nano <= 0 || kube_claim_provides(pod_object(p), a->name)) {
            continue;
        }
        if (device_plugin_is_awaited(r->plugin)) {
            return error_set(error, KVS_E_BUSY, "waiting for the device plugin of %s", r->name);
        }
        *may_change = devices_release_ended(p->kubelet, r->name) || *may_change;
        stock = kvs_calloc(1, sizeof *stock);
        inventory_stock(all, r, p->worker->uid, container, stock);
        kubelet_numa_merge_add(to, stock, kube_quantity_value(&a->value));
        kvs_free(stock);
    }
    return 0;
}
