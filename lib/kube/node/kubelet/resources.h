/* How much of the machine containers, pods and classes of pods get, as their cgroups will say it
 * (cgroup.h). The numbers are Kubernetes 1.32's. Pure; any thread.
 *
 *   the node's pods         what is allocatable
 *     Guaranteed pods       directly below
 *     burstable/            as many shares as its pods request together
 *     besteffort/           the least there is */
#ifndef KUBE_KUBELET_RESOURCES_H
#define KUBE_KUBELET_RESOURCES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/arena.h"
#include "kube/object/json/json.h"
#include "kube/object/pod/amounts.h"

enum kubelet_qos {
    KUBELET_GUARANTEED,
    KUBELET_BURSTABLE,
    KUBELET_BEST_EFFORT,
    KUBELET_QOS_COUNT,
};

/* That of status.qosClass, or what the specification makes it, as for a pod from a file. */
enum kubelet_qos kubelet_qos(yyjson_mut_val *pod);

enum { KUBELET_PAGE_SIZES_MAX = 8 };

/* The machine and how the kubelet is set up. */
struct kubelet_machine {
    int64_t memory_bytes;
    bool no_cpu_quota;                          /* limits of CPUs are not enforced */
    int64_t cpu_period_us;                      /* 0: 100 ms */
    int64_t pids_max;                           /* of a pod; 0: no limit */
    int64_t page_sizes[KUBELET_PAGE_SIZES_MAX]; /* bytes: the huge pages that Linux has here */
    size_t n_page_sizes;
};

/* 0 is: not set. */
struct kubelet_resources {
    int64_t cpu_shares;   /* 1024 for a CPU */
    int64_t cpu_quota_us; /* in each period; -1: no limit */
    int64_t cpu_period_us;
    int64_t memory_bytes;
    int64_t pids_max;
    int64_t page_bytes[KUBELET_PAGE_SIZES_MAX]; /* of each of the machine's sizes; 0 is a limit */
    int oom_score_adj;                          /* of containers */
};

/* Of a pod's container, as the runtime is told. */
struct kubelet_resources kubelet_container_resources(const struct kubelet_machine *machine,
                                                     yyjson_mut_val *pod,
                                                     yyjson_mut_val *container);

/* Of the cgroup around a pod's containers. `arena` is for the call. KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_pod_resources(const struct kubelet_machine *machine,
                                       yyjson_mut_val *pod,
                                       struct arena *arena,
                                       struct kubelet_resources *ret_resources);

/* Of a class of pods, Burstable or BestEffort; `pods` are all that run. KVS_E_NOMEM. */
KVS_MUST_USE int kubelet_class_resources(const struct kubelet_machine *machine,
                                         enum kubelet_qos class,
                                         yyjson_mut_val *const *pods,
                                         size_t n,
                                         struct arena *arena,
                                         struct kubelet_resources *ret_resources);

/* Of all pods together; `amounts` is what the node has less what is reserved for the system. */
struct kubelet_resources kubelet_node_resources(const struct kubelet_machine *machine,
                                                const struct kube_amounts *amounts);

#endif
