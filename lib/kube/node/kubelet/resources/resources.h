/* Cgroup limits (cgroup.h) of containers, pods and QoS classes. The values match Kubernetes 1.32.
 * Pure; any thread.
 *
 *   the node's pods         the allocatable resources
 *     Guaranteed pods       directly below
 *     burstable/            shares for the sum of its pods' requests
 *     besteffort/           the minimum shares */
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

/* status.qosClass, or the class computed from the spec if that is unset. */
enum kubelet_qos kubelet_qos(yyjson_mut_val *pod);

enum { KUBELET_PAGE_SIZES_MAX = 8 };

/* All zero: the files of struct kubelet_memory_qos are left alone. */
struct kubelet_memory_policy {
    bool is_applied;
    bool protects;
    bool throttles_all; /* also pods, and containers with neither request nor limit */
    double throttling;  /* 0: none */
    int64_t all_bytes;  /* the limit of all pods together */
    int64_t page_bytes;
};

/* memory.min, memory.low and memory.high of cgroup v2; 0: none. */
struct kubelet_memory_qos {
    bool is_set;
    int64_t min_bytes;
    int64_t low_bytes;
    int64_t high_bytes; /* -1: left alone */
};

/* The machine and how the kubelet is set up. */
struct kubelet_machine {
    int64_t memory_bytes;
    int64_t swap_bytes;                         /* that containers may use; 0 with NoSwap */
    bool no_cpu_quota;                          /* CPU limits are not enforced */
    int64_t cpu_period_us;                      /* 0: 100 ms */
    int64_t pids_max;                           /* of a pod; 0: no limit */
    int64_t page_sizes[KUBELET_PAGE_SIZES_MAX]; /* the supported huge page sizes, in bytes */
    size_t n_page_sizes;
    struct kubelet_memory_policy memory_policy;
};

/* 0 means not set. */
struct kubelet_resources {
    int64_t cpu_shares;   /* 1024 for a CPU */
    int64_t cpu_quota_us; /* in each period; -1: no limit */
    int64_t cpu_period_us;
    int64_t memory_bytes;
    int64_t pids_max;
    int64_t page_bytes[KUBELET_PAGE_SIZES_MAX]; /* per machine page size; 0 is a limit */
    int oom_score_adj;                          /* of containers */
    struct kubelet_memory_qos memory_qos;
};

/* A container's resources, as sent to the runtime. */
struct kubelet_resources kubelet_container_resources(const struct kubelet_machine *machine,
                                                     yyjson_mut_val *pod,
                                                     yyjson_mut_val *container);

/* The swap that a container may use. It is in proportion to the memory request, and only for a
 * container that may exceed that request, in a Burstable pod that is not critical. */
int64_t kubelet_container_swap(const struct kubelet_machine *machine,
                               yyjson_mut_val *pod,
                               yyjson_mut_val *container);

/* True if the pod has this limit, or each of its containers. */
bool kubelet_pod_is_limited(yyjson_mut_val *pod, const char *resource);

/* The limits of a pod's cgroup. `arena` is scratch space. */
struct kubelet_resources kubelet_pod_resources(const struct kubelet_machine *machine,
                                               yyjson_mut_val *pod,
                                               struct arena *arena);

/* The limits of the Burstable or BestEffort class; `pods` are all running pods. For
 * KUBELET_GUARANTEED, `memory_qos` is that of all pods together. */
struct kubelet_resources kubelet_class_resources(const struct kubelet_machine *machine,
                                                 enum kubelet_qos class,
                                                 yyjson_mut_val *const *pods,
                                                 size_t n,
                                                 struct arena *arena);

/* The limits of all pods together; `amounts` is the capacity less the system's reservations. */
struct kubelet_resources kubelet_node_resources(const struct kubelet_machine *machine,
                                                const struct kube_amounts *amounts);

#endif
