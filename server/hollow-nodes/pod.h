/* One pod on a simulated node: the kubelet's worker, and a simulated runtime that carries out its
 * effects. What the runtime has been asked for, and since when a container runs, is in the worker.
 * The kubelet's own schedule decides when probes run.
 *
 * Time comes in as an argument, in milliseconds since 1970. */
#ifndef HOLLOW_POD_H
#define HOLLOW_POD_H

#include "faults.h"
#include "kube/node/kubelet/worker/worker.h"

#define POD_RUNTIME "fakeRuntime"

enum pod_handler { POD_EXEC, POD_HTTP, POD_TCP, POD_GRPC };

struct pod_probes {
    struct kubelet_probes schedule;
    uint16_t ports[KUBELET_PROBE_COUNT];   /* of those with POD_TCP */
    uint8_t handlers[KUBELET_PROBE_COUNT]; /* enum pod_handler */
    bool rests;                            /* no try is made while none could change anything */
};

struct pod_faults {
    struct faults wanted;
    int64_t exit_since_ms; /* when `wanted.exit` last changed; KUBELET_NEVER: at the next step */
    uint32_t exits;        /* since then */
    int64_t term_ms;       /* when the pending KUBELET_STOP sent SIGTERM */
    int64_t kill_ms;       /* and when it sends SIGKILL */
};

/* What a container of the worker will do. */
struct pod_container {
    const char *config_error; /* "configmap \"x\" not found"; NULL: it has what it needs */
    struct runtime_plan plan;
    struct pod_probes *probes; /* NULL: it has none */
    struct pod_faults *faults; /* NULL: the pod never had such annotations */
};

/* A port of the node that the pod has for itself. */
struct pod_port {
    char address[46]; /* "": all of them */
    uint16_t port;
    char protocol; /* its first letter */
};

struct pod {
    struct kubelet_worker *worker;
    struct pod_container *containers; /* as many as the worker's */
    struct pod_port *ports;
    int64_t sandbox_due_ms;
    uint64_t faults_checksum;
    struct buf complaints;   /* from faults_check, until the next step */
    uint32_t start_delay_ms; /* is added to `sandbox_due_ms` */
    uint32_t n_containers;
    uint8_t n_ports;
    bool blocked; /* a volume is missing, or it is not known whether one is */
};

/* The node, as a pod sees it. */
struct pod_host {
    void *ctx;
    struct kubelet_effects *effects; /* to work with; empty between calls */
    /* True if the image was there; it is from now on. */
    bool (*has_image)(void *ctx, const char *image);
    /* The pod's address, valid until the next call; NULL: none. */
    const char *(*address)(void *ctx);
    /* NULL: events are dropped. */
    void (*event)(void *ctx, const struct kubelet_effect *event);
};

/* Does everything that is due. Returns when to call again; KUBELET_NEVER: not before a change. */
int64_t pod_step(struct pod *p, const struct pod_host *host, int64_t now_ms);

/* Do both want the same port of their node? */
bool pod_ports_clash(const struct pod *a, const struct pod *b);

/* The node does not take it: another pod has one of its ports. */
void pod_reject_ports(struct pod *p, const struct pod_host *host, int64_t now_ms);

/* --- pod_read.c ------------------------------------------------------------------------------- */

/* Borrows nothing of `object`. A pod that has a status is taken over as it is: what ran, runs. Its
 * sandbox takes `delay_ms`. Errors as kubelet_worker_new; there is nothing to finish then. */
KVS_MUST_USE int pod_init(struct pod *p, yyjson_mut_val *object, int64_t now_ms, uint32_t delay_ms);
void pod_fini(struct pod *p);

/* The object has changed. */
void pod_update(struct pod *p, yyjson_mut_val *object);

#endif
