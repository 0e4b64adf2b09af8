/* The programs and machines of a cluster, and the supervisor that starts them again. */
#ifndef SIM_CLUSTER_CLUSTER_H
#define SIM_CLUSTER_CLUSTER_H

#include "sim.h"

#define CLUSTER_NAMESPACE "a"

enum { CLUSTER_LAYOUTS = 10, CLUSTER_NODES = 3 };

enum program_id {
    PROGRAM_API,
    PROGRAM_MANAGER,
    PROGRAM_SCHEDULER,
    PROGRAM_CLOUD,
    PROGRAM_PROXY,
    PROGRAM_SECOND_MANAGER,
    PROGRAM_SECOND_SCHEDULER,
    PROGRAM_KUBELET, /* one for each node */
    PROGRAM_COUNT = PROGRAM_KUBELET + CLUSTER_NODES,
};

struct program {
    const char *name; /* a kubelet has that of its node */
    void (*main)(struct sim_process *p, void *program);
    struct sim_machine *machine;
    struct sim_process *process;      /* its latest run; NULL before the first */
    struct kube_component *component; /* of that run, for a manager or a scheduler */
    bool is_off;                      /* its machine has no power */
    bool is_gone;                     /* it is never started again */
};

/* Starts the programs of a layout, and returns when all nodes are ready. */
void cluster_boot(unsigned layout);
/* True if the layout has this feature; cluster.c lists them. */
bool cluster_has(const char *feature);

struct program *cluster_program(enum program_id id);
/* NULL if no machine has this name. */
struct program *cluster_node(const char *name);
bool program_is_running(const struct program *p);
/* Does nothing if it is running or gone. */
void cluster_start_program(void *program);
void program_crash(struct program *p);

/* --- components.c: the functions `main` of the control plane ---------------------------------- */

void manager_main(struct sim_process *p, void *program);
void scheduler_main(struct sim_process *p, void *program);
void cloud_manager_main(struct sim_process *p, void *program);

#endif
