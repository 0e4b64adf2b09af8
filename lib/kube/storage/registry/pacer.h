/* How a request shares the loop thread with others. The server that submits requests implements it;
 * without a pacer, a request does all its work at once. Loop thread. */
#ifndef KUBE_REGISTRY_PACER_H
#define KUBE_REGISTRY_PACER_H

#include "loop/workers.h"

/* A request is large if its body and the stored object together have at least this size. */
enum { KUBE_LARGE_BYTES = 64 * 1024 };

/* Roughly the time to parse and encode an object of this size, for loop_parallel. */
static inline unsigned kube_job_cost_us(size_t bytes)
{
    return (unsigned)(5 + bytes / 256);
}

/* Work for a worker thread. Allocated by the caller; must live until `done` is called. */
struct kube_job {
    void (*run)(struct kube_job *j);  /* on the worker; touches only what the job owns */
    void (*done)(struct kube_job *j); /* on the loop, never inside submit */
    struct list node;                 /* this and the rest are the pacer's */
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
    /* CPU time in the loop's batches is charged, too. It is measured only while that matters. */
    bool (*is_metered)(void *ctx);
    void (*charge)(void *ctx, uint64_t cpu_ns);
};

#endif
