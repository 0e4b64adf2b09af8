/* The CPU policy option distribute-cpus-across-numa. Pure; any thread. */
#ifndef KUBE_KUBELET_CPU_SPREAD_H
#define KUBE_KUBELET_CPU_SPREAD_H

#include "kube/node/kubelet/resources/cpu_choice.h"

/* As kubelet_choose_cpus, but in equal multiples of `unit` from as few NUMA nodes as possible:
 * those with the most unused CPUs. If there is no such division, the CPUs are packed. */
KVS_MUST_USE int kubelet_spread_cpus(const struct kubelet_cpu_machine *machine,
                                     const struct kubelet_cpus *unused,
                                     int64_t count,
                                     int64_t unit,
                                     struct kubelet_cpus *ret);

#endif
