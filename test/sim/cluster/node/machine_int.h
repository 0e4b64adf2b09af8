/* What the parts of a simulated machine share. */
#ifndef SIM_CLUSTER_NODE_MACHINE_INT_H
#define SIM_CLUSTER_NODE_MACHINE_INT_H

#include "../sandbox.h"
#include "files.h"
#include "machine.h"

#define SIM_ROOT_DIR "/var/lib/kubelet"
#define SIM_LOG_DIR  "/var/log/pods"
#define SIM_CGROUPS  "/sys/fs/cgroup"

struct sim_machine {
    const char *name;
    unsigned index;
    unsigned n_boots;
    sim_machine_judge_fn *judge;
    struct sim_process *process; /* of the latest kubelet */
    struct kubelet *kubelet;
    bool poll_is_due;
    struct arena arena; /* for all that the runtime keeps */
    struct sim_files files;
    struct list sandboxes;
    struct list containers;
    struct list removed; /* containers */
    struct list images;
    unsigned n_ids;
    unsigned last_address;
};

/* Zeroed memory and copies that cannot fail. NULL is copied as "". */
void *sim_take(struct arena *arena, size_t size);
const char *sim_copy(struct arena *arena, const char *text);

struct sim_call_fate sim_machine_ask(struct sim_machine *m, const char *call, const char *subject);
/* Asks the judge about the pod whose directory has `path`. */
bool sim_machine_refuses_mount(struct sim_machine *m, const char *call, const char *path);
/* An idle kubelet polls the runtime rarely. This restores the usual interval for one poll. */
void sim_machine_stir(struct sim_machine *m);

/* True if the volume has waited for NodeExpandVolume since before `before_ms`. */
bool sim_volume_is_too_small(const char *handle, uint64_t before_ms);
/* NULL if there is none. */
struct sim_mount *
sim_volume_mount(const struct sim_machine *m, const char *handle, enum sim_mount_kind kind);

#endif
