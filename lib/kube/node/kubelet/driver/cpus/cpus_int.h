/* The state of the static CPU policy, shared by the files of this directory. */
#ifndef KUBELET_CPUS_INT_H
#define KUBELET_CPUS_INT_H

#include "kube/node/kubelet/driver/cpus/cpus.h"

/* An init container's CPUs may also be assigned to later containers of its pod. */
struct cpu_assignment {
    struct list node;
    struct kubelet_cpus cpus;
    const char *container;
    char uid[]; /* followed by the container's name */
};

struct cpus {
    struct kubelet *kubelet;
    struct kubelet_cpu_machine machine;
    struct kubelet_cpus online;
    struct kubelet_cpus assignable; /* online, and not reserved */
    struct list assignments;
    struct loop_timer timer;
    struct buf
        updated; /* uint64_t: a hash of container ID and cpuset, for each that is up to date */
    struct buf previous; /* the same from the last pass */
    bool again;          /* the assignments changed during a pass */
};

/* Reads the online CPUs and their topology from sysfs. KVS_E_IO sets `error`. */
KVS_MUST_USE int cpus_read_machine(struct cpus *m, struct kvs_error *error);

/* Reads the NUMA nodes. KVS_E_INVALID, with `error` set, if one has the number `most` or above. */
KVS_MUST_USE int cpus_read_numa_nodes(unsigned most,
                                      bool with_distances,
                                      struct kubelet_numa_machine *ret,
                                      struct kvs_error *error);

/* --- choice.c: which CPUs a container gets ---------------------------------------------------- */

/* KVS_E_UNAVAILABLE and those of numa_align; they set `error`. */
KVS_MUST_USE int cpus_choose(struct pod *p,
                             const char *container,
                             struct kubelet_cpus *ret,
                             struct kvs_error *error);

/* As devices_add_hints. */
void cpus_add_hints(struct pod *p,
                    const char *container,
                    struct kubelet_numa_merge *to,
                    bool *may_change);

/* Frees the CPUs of pods that have ended. True if a pod that is stopping still has some. */
bool cpus_release_ended(struct cpus *m);

/* --- state.c: the assignments, and ROOT/cpu_manager_state in Kubernetes' format --------------- */

struct cpu_assignment *cpus_remember(struct cpus *m,
                                     const char *uid,
                                     const char *container,
                                     const struct kubelet_cpus *cpus);
void cpus_forget(struct cpu_assignment *a);
const struct kubelet_cpus *cpus_find(const struct cpus *m, const char *uid, const char *container);

/* The CPUs that are not assigned. They include the reserved ones, unless these are strictly so. */
struct kubelet_cpus cpus_shared(const struct cpus *m);

/* Errors as cpus_open. */
KVS_MUST_USE int cpus_load(struct cpus *m, struct kvs_error *error);
KVS_MUST_USE int cpus_store(const struct cpus *m, struct kvs_error *error);
KVS_MUST_USE int cpus_discard(const struct kubelet *k, struct kvs_error *error);

#endif
