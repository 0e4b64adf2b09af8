/* Which CPUs a container gets for itself under the static policy. Pure; any thread. */
#ifndef KUBE_KUBELET_CPU_CHOICE_H
#define KUBE_KUBELET_CPU_CHOICE_H

#include "kube/node/kubelet/resources/cpu_set.h"
#include "kube/object/json/json.h"

/* A logical CPU. All numbers are below KUBELET_CPUS_MAX. */
struct kubelet_cpu {
    unsigned id;
    unsigned core; /* the lowest id among its threads */
    unsigned socket;
    unsigned numa;
    unsigned cache; /* the lowest id among the CPUs that share its last-level cache */
};

struct kubelet_cpu_machine {
    struct kubelet_cpu *cpus; /* by id */
    size_t n;
};

unsigned kubelet_threads_per_core(const struct kubelet_cpu_machine *machine);

/* The container's CPU request if that is a whole number and the pod is Guaranteed, else 0. */
int64_t kubelet_exclusive_cpus(yyjson_mut_val *pod, yyjson_mut_val *container);

/* The most exclusive CPUs that the pod's containers have at one time. */
int64_t kubelet_exclusive_cpus_of_pod(yyjson_mut_val *pod);

/* Chooses `count` of the `unused` CPUs: whole sockets and NUMA nodes first, then whole cores, then
 * single threads, each from where the fewest are free. `by_cache`: before cores come whole caches,
 * and one cache that has room for the rest. KVS_E_UNAVAILABLE: too few are free. */
KVS_MUST_USE int kubelet_choose_cpus(const struct kubelet_cpu_machine *machine,
                                     const struct kubelet_cpus *unused,
                                     int64_t count,
                                     bool by_cache,
                                     struct kubelet_cpus *ret);

#endif
