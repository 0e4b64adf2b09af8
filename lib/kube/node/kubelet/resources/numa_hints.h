/* Chooses the NUMA nodes on which all resources of a container or pod are to be. Pure; any thread.
 */
#ifndef KUBE_KUBELET_NUMA_HINTS_H
#define KUBE_KUBELET_NUMA_HINTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* A set of nodes has one bit for each. Every set is tried, so their number is limited. */
enum { KUBELET_NUMA_MAX = 12, KUBELET_NUMA_SETS = 1 << KUBELET_NUMA_MAX };

enum kubelet_numa_policy {
    KUBELET_NUMA_NONE,
    KUBELET_NUMA_BEST_EFFORT,
    KUBELET_NUMA_RESTRICTED,
    KUBELET_NUMA_SINGLE,
};

struct kubelet_numa_machine {
    unsigned nodes;
    unsigned distances[KUBELET_NUMA_MAX][KUBELET_NUMA_MAX]; /* all zero: they do not count */
};

enum kubelet_numa_use {
    KUBELET_NUMA_TAKEN,
    KUBELET_NUMA_FREE,
    KUBELET_NUMA_OWN, /* the pod has it, and the chosen nodes must include it */
};

/* The units of one resource, by the set of nodes that they are attached to. All zero: none. */
struct kubelet_numa_stock {
    uint32_t total[KUBELET_NUMA_SETS];
    uint32_t usable[KUBELET_NUMA_SETS];
    bool has_own[KUBELET_NUMA_SETS];
};

void kubelet_numa_stock_add(struct kubelet_numa_stock *s,
                            unsigned nodes,
                            enum kubelet_numa_use use);

/* What the resources so far allow. A set is preferred for a resource if it has enough usable units,
 * and no smaller set would have enough on an empty machine. */
struct kubelet_numa_merge {
    const struct kubelet_numa_machine *machine;
    bool is_preferred[KUBELET_NUMA_SETS]; /* for every resource */
    bool is_common[KUBELET_NUMA_SETS];    /* an intersection of sets that suffice, one for each */
    unsigned n_needed;                    /* the most nodes that a resource needs now; 0: no need */
    bool lacks;                           /* no set suffices for some resource */
};

void kubelet_numa_merge_init(struct kubelet_numa_merge *m,
                             const struct kubelet_numa_machine *machine);
void kubelet_numa_merge_add(struct kubelet_numa_merge *m,
                            const struct kubelet_numa_stock *stock,
                            int64_t count);

/* Adds a resource by the sets that have enough of it. Those of `fewest` nodes are preferred. */
void kubelet_numa_merge_sets(struct kubelet_numa_merge *m,
                             const bool suffices[KUBELET_NUMA_SETS],
                             unsigned fewest);

/* False if the policy refuses the pod. `ret_nodes` is 0 if any nodes will do. */
bool kubelet_numa_choose(const struct kubelet_numa_merge *m,
                         enum kubelet_numa_policy policy,
                         unsigned *ret_nodes);

#endif
