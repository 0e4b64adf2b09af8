/* The node's capacity and allocatable resources. */

#include "base/error.h"
#include "kube/node/kubelet/resources/reserve.h"
#include "kube/node/kubelet/driver/kubelet.h"
#include "kube/node/kubelet/driver/cgroups/cgroup_tree.h"
#include "kube/node/kubelet/driver/runtime/cri_config.h"

/* Keeps the allocatable resources as JSON, for the downward API. */
static int capacity_share(struct kubelet *k)
{
    const struct kube_json_limits limits = kube_json_limits_default();
    BUF(text);

    kubelet_amounts_write(&k->node.allocatable_amounts, &text);
    return kube_json_read(buf_view(&text), &limits, kube_json_heap(), &k->node.allocatable, NULL);
}

/* Unlike the allocatable amount, this limit includes the eviction thresholds, so that a pod is
 * evicted before the kernel kills one. */
static int capacity_limit(struct kubelet *k, struct buf *why)
{
    const struct kubelet_settings *s = &k->settings;
    const struct kubelet_reserves reserves = {
        .kube = s->enforce_allocatable ? s->kube_reserved : "",
        .system = s->enforce_allocatable ? s->system_reserved : "",
        .thresholds = &(struct kubelet_thresholds){.n = 0}};
    const struct kubelet_machine machine = config_machine(k);
    struct kube_amounts all = kube_amounts_make(&k->node.arena);
    struct kube_amounts left;
    int64_t available;
    int64_t pids;
    int err;

    machine_processes(&available, &pids);
    for (size_t i = 0; i < k->node.capacity.n; i++) {
        kube_amounts_add(&all, k->node.capacity.items[i].name, k->node.capacity.items[i].value);
    }
    kube_amounts_add(&all, view_str("pid"), kube_quantity_make(pids, 0, KUBE_QUANTITY_DECIMAL_SI));
    kube_amounts_sort(&all);
    err = kubelet_allocatable_amounts(&all, &reserves, &k->node.arena, &left, why);
    if (err == 0) {
        k->cgroups.all = kubelet_node_resources(&machine, &left);
    }
    return err;
}

int capacity_open(struct kubelet *k, struct kvs_error *error)
{
    const struct machine *m = &k->node.machine;
    const struct kubelet_settings *s = &k->settings;
    struct node_state *n = &k->node;
    unsigned by_core = s->pods_per_core * m->cpus;
    const struct kubelet_capacity machine = {
        .cpus = m->cpus,
        .memory_bytes = m->memory_bytes,
        .disk_bytes = m->disk_bytes,
        .is_disk_decimal = kube_gates_minor(&s->gates) >= 37,
        .pools = m->pools,
        .n_pools = m->n_pools,
        .pods_max = by_core > 0 && by_core < s->max_pods ? by_core : s->max_pods};
    BUF(why);
    int err;

    k->cgroups.limits_pages = m->n_pools > 0 && cgroup_tree_has_controller("hugetlb");
    arena_init(&n->arena, 0);
    n->capacity = kubelet_capacity_amounts(&machine, &n->arena);
    err = kubelet_allocatable_amounts(&n->capacity,
                                      &(struct kubelet_reserves){.kube = s->kube_reserved,
                                                                 .system = s->system_reserved,
                                                                 .thresholds = &s->thresholds},
                                      &n->arena, &n->allocatable_amounts, &why);
    if (err == 0) {
        kubelet_allocatable_less_pages(&n->allocatable_amounts);
        err = capacity_share(k);
    }
    if (err == 0) {
        err = capacity_limit(k, &why);
    }
    if (why.len > 0) {
        error_set(error, err, "%.*s", (int)why.len, (const char *)why.data);
    }
    return err;
}

void capacity_close(struct kubelet *k)
{
    yyjson_mut_doc_free(k->node.allocatable);
    arena_fini(&k->node.arena);
}
