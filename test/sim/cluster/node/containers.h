/* The sandboxes and containers of a machine: how they behave, and the checks when they start. They
 * are never freed. One that is not yet created or already removed has `exists` false. */
#ifndef SIM_CLUSTER_NODE_CONTAINERS_H
#define SIM_CLUSTER_NODE_CONTAINERS_H

#include "kube/node/kubelet/cri/message.h"
#include "machine_int.h"

enum { SIM_KILLED = 137 };

struct sim_sandbox {
    struct list node;
    struct sim_machine *machine;
    bool exists;
    Cri__PodSandbox item;
    Cri__PodSandboxMetadata metadata;
    const char *pod; /* "namespace/name" */
    const char *log_dir;
    const char *cgroup;
    bool host_network;
    unsigned address;   /* its last byte; 0: none */
    uint64_t succeeded; /* the bits of init containers */
};

struct sim_container_mount {
    const char *source;
    dev_t device; /* once it runs */
};

struct sim_container {
    struct list node;
    struct sim_sandbox *sandbox;
    bool exists;
    Cri__Container item;
    Cri__ContainerMetadata metadata;
    Cri__ImageSpec image;
    const char *log_path;
    struct sim_container_mount *mounts;
    size_t n_mounts;

    bool is_stubborn;
    bool lacks_program;
    uint64_t life_ms; /* 0: it runs until it is stopped */
    int own_exit_code;

    uint64_t bit;       /* of an init container */
    uint64_t needs;     /* the bits of those before it */
    int64_t generation; /* of its pod, when it was created */
    bool runs_once;
    uint64_t pod_came_ms;

    uint64_t started_ms;
    int64_t started_at; /* as CRI tells times */
    int64_t finished_at;
    int exit_code;
    const char *reason;
};

/* These copy what they need of `config`. */
struct sim_sandbox *sim_sandbox_new(struct sim_machine *m, const Cri__PodSandboxConfig *config);
struct sim_container *sim_container_new(struct sim_sandbox *s, const Cri__ContainerConfig *config);

/* NULL if there is none. */
struct sim_sandbox *sim_sandbox_find(const struct sim_machine *m, const char *id);
struct sim_container *sim_container_find(const struct sim_machine *m, const char *id);

/* These return NULL, or why the runtime refuses. */
const char *sim_sandbox_run(struct sim_sandbox *s);
const char *sim_container_create(struct sim_container *c);
const char *sim_container_start(struct sim_container *c);

/* These may be repeated. */
void sim_sandbox_stop(struct sim_sandbox *s);
void sim_sandbox_remove(struct sim_sandbox *s);
void sim_container_exit(struct sim_container *c, int code);
void sim_container_remove(struct sim_container *c);

void sim_containers_power_off(struct sim_machine *m);
/* A running container that has mounted files of the device, or NULL. */
const struct sim_container *sim_container_using(const struct sim_machine *m, dev_t device);

#endif
