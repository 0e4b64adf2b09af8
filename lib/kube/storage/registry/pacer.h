/* How a request shares the loop thread with others. The server that submits requests implements it;
 * without a pacer, a request does all its work at once. Loop thread. */
#ifndef KUBE_REGISTRY_PACER_H
#define KUBE_REGISTRY_PACER_H

#include "loop/loop.h"

/* A request is large from this size of body and stored object together. */
enum { KUBE_LARGE_BYTES = 64 * 1024 };

/* Work for a worker thread. The caller's storage, until `done` is called. */
struct kube_job {
    void (*run)(struct kube_job *j);  /* on the worker; touches only what the job owns */
    void (*done)(struct kube_job *j); /* on the loop, never from within the submit */
    struct list node;                 /* the pacer's, from here on */
    uint64_t client;
};

/* `ctx` is the request's pacer_ctx. */
struct kube_pacer {
    /* The loop's time from start to stop is charged to the request's client. Pairs may nest, and
     * the request may end in between. */
    void (*start)(void *ctx);
    void (*stop)(struct kube_pacer *p);
    /* How long the request has to wait before it uses the loop again; 0: not at all. */
    uint64_t (*pause_ms)(void *ctx);
    void (*submit)(void *ctx, struct kube_job *j);
};

#endif
