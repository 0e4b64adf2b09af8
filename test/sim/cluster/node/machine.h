/* A simulated machine on which the real kubelet runs: files, mounts, a container runtime and the
 * node plugin of the CSI driver "sim.csi". All of it outlives a crash of the kubelet.
 *
 * A container behaves by its command:
 *
 *   ["serve"], or none          runs until it is stopped
 *   ["stubborn"]                the same, but ignores SIGTERM
 *   ["exit", CODE, SECONDS]     exits by itself
 *   ["flaky", N]                fails its first N attempts, and then serves
 *   ["absent"]                  cannot be started
 *
 * Commands of probes and hooks are ["true"], ["false"], ["sleep", SECONDS] and ["after", SECONDS],
 * which succeeds once the container has run that long. An image tagged ":missing" cannot be pulled.
 */
#ifndef SIM_CLUSTER_NODE_MACHINE_H
#define SIM_CLUSTER_NODE_MACHINE_H

#include "../sim.h"
#include "base/buf.h"

#define SIM_CSI_DRIVER "sim.csi"

struct sim_call_fate {
    uint64_t delay_ms; /* before the call takes effect; beyond its timeout, it never does */
    bool refuse;
    bool lose_answer; /* it takes effect, but the caller gets an error */
};

/* `call` is the name of a gRPC method ("RunPodSandbox", "NodeUnstageVolume"), or "mount" or
 * "unmount", which can only be refused. `subject` is "namespace/pod", a volume handle, an image, or
 * "" for a call about the whole machine. */
typedef struct sim_call_fate
sim_machine_judge_fn(struct sim_machine *m, const char *call, const char *subject);

/* It has 4 CPUs, 8 GiB and the address 10.0.0.(index + 1). Its pods are in 10.244.index.0/24. */
struct sim_machine *sim_machine_new(const char *name, unsigned index);
void sim_machine_set_judge(struct sim_machine *m, sim_machine_judge_fn *judge);

/* `process` must be current, and any earlier kubelet of `m` dead. `labels` is like "a=b,c=d". */
void sim_machine_start_kubelet(struct sim_machine *m,
                               struct sim_process *process,
                               const char *labels);
/* Containers die, mounts and tmpfs vanish, and files stay. The caller ends the kubelet. */
void sim_machine_power_off(struct sim_machine *m);

/* These pick a running one, if there is any. */
void sim_machine_kill_container(struct sim_machine *m);
void sim_machine_kill_sandbox(struct sim_machine *m);

/* The number of running containers. */
unsigned sim_machine_runs(const struct sim_machine *m, const char *pod_uid);
bool sim_machine_has_staged(const struct sim_machine *m, const char *volume_handle);
/* Reports what is left of pods that no longer exist as unsettled. */
void sim_machine_check_clean(struct sim_machine *m);

/* Call once a claim says FileSystemResizePending. A pod that comes to a machine afterwards must not
 * start before NodeExpandVolume. */
void sim_volume_needs_expansion(const char *volume_handle);

/* Appends a random valid pod spec. It may use the key "key" of the ConfigMap "settings" and of the
 * Secret "secret". The pod need not become ready. */
void sim_pod_spec(struct buf *to, struct rng *rng);

#endif
