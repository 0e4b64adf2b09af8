/* One pod on a simulated node: the kubelet's worker, and a simulated runtime that carries out its
 * effects. The runtime has no state of its own: what it has been asked for, and since when a
 * container runs, is in the worker.
 *
 * Time comes in as an argument, in milliseconds since 1970. */
#ifndef HOLLOW_POD_H
#define HOLLOW_POD_H

#include "kube/node/kubelet/worker/worker.h"
#include "runtime.h"

#define POD_RUNTIME "fakeRuntime"

/* What a container of the worker will do. */
struct pod_container {
    const char *config_error; /* "configmap \"x\" not found"; NULL: it has what it needs */
    struct runtime_plan plan;
    uint32_t started_after_ms; /* its probes succeed at their first try */
    uint32_t ready_after_ms;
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
    /* The address for its sandbox, valid until the next call; NULL: none. */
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
