#include "kube/node/kubelet/driver/cpus/numa.h"

#include "base/alloc.h"
#include "base/error.h"
#include "kube/node/kubelet/driver/cpus/cpus_int.h"
#include "kube/node/kubelet/driver/devices/devices.h"

int numa_open(struct kubelet *k, struct kvs_error *error)
{
    const struct kubelet_placement *wanted = &k->settings.placement;

    return wanted->numa_policy == KUBELET_NUMA_NONE
               ? 0
               : cpus_read_numa_nodes(wanted->numa_nodes_max, wanted->prefers_closest, &k->numa,
                                      error);
}

int numa_align(struct pod *p, const char *container, unsigned *ret_nodes, struct kvs_error *error)
{
    const struct kubelet_placement *wanted = &p->kubelet->settings.placement;
    struct kubelet_numa_merge *merge;
    bool may_change = false;
    int err;

    *ret_nodes = 0;
    if (wanted->numa_policy == KUBELET_NUMA_NONE) {
        return 0;
    }
    container = wanted->aligns_pods ? NULL : container;
    merge = kvs_malloc(sizeof *merge);
    kubelet_numa_merge_init(merge, &p->kubelet->numa);
    cpus_add_hints(p, container, merge, &may_change);
    err = devices_add_hints(p, container, merge, &may_change, error);
    if (err == 0 && !kubelet_numa_choose(merge, wanted->numa_policy, ret_nodes)) {
        p->refusal = "TopologyAffinityError";
        err = error_set(error, may_change ? KVS_E_BUSY : KVS_E_UNAVAILABLE,
                        "Resources cannot be allocated with Topology locality");
    }
    kvs_free(merge);
    return err;
}
