#include "kube/node/kubelet/driver/cpus/numa.h"

#include "base/alloc.h"
#include "base/error.h"
#include "kube/node/kubelet/containers.h"
#include "kube/node/kubelet/driver/cpus/cpus_int.h"
#include "kube/node/kubelet/driver/devices/devices.h"
#include "kube/node/kubelet/driver/memory/memory.h"

int numa_open(struct kubelet *k, struct kvs_error *error)
{
    const struct kubelet_placement *wanted = &k->settings.placement;

    if (wanted->numa_policy != KUBELET_NUMA_NONE) {
        return cpus_read_numa_nodes(wanted->numa_nodes_max, wanted->prefers_closest, &k->numa,
                                    error);
    }
    return wanted->pins_memory ? cpus_read_numa_nodes(KUBELET_NUMA_MAX, false, &k->numa, error) : 0;
}

int numa_assign(struct pod *p, size_t n_containers, struct kvs_error *error)
{
    struct kubelet_containers all = kubelet_containers(pod_object(p));
    yyjson_mut_val *container;
    int err = 0;

    if ((p->kubelet->cpus == NULL && p->kubelet->memory == NULL) || p->process != NULL) {
        return 0;
    }
    while (err == 0 && n_containers-- > 0 && (container = kubelet_containers_next(&all)) != NULL) {
        err = memory_assign(p, cri_text(kube_json_get_str(container, "name").data), error);
        err = err != 0 ? err : cpus_assign(p, container, error);
    }
    return err;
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
    memory_add_hints(p, container, merge, &may_change);
    err = devices_add_hints(p, container, merge, &may_change, error);
    if (err == 0 && !kubelet_numa_choose(merge, wanted->numa_policy, ret_nodes)) {
        p->refusal = "TopologyAffinityError";
        err = error_set(error, may_change ? KVS_E_BUSY : KVS_E_UNAVAILABLE,
                        "Resources cannot be allocated with Topology locality");
    }
    kvs_free(merge);
    return err;
}
