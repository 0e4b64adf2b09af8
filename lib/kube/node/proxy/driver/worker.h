/* What blocks, one errand after the other: the proxy has several parts that write into the kernel,
 * and neither libnftables nor iptables likes company. Loop thread. */
#ifndef KUBE_PROXY_WORKER_H
#define KUBE_PROXY_WORKER_H

#include "base/list.h"
#include "loop/loop.h"

/* Caller's storage, which lives until `done` has begun. */
struct proxy_errand {
    struct list node;
    void (*run)(struct proxy_errand *e);  /* on a worker thread; touches only what it was given */
    void (*done)(struct proxy_errand *e); /* on the loop */
};

struct proxy_worker {
    struct loop *loop;
    struct list waiting;
    struct proxy_errand *now;
    struct loop_work work;
    struct loop_timer again; /* runs: there was no memory for it */
    struct loop_task ended;
    void (*end_cb)(struct proxy_worker *w); /* set: it begins nothing any more */
};

void proxy_worker_init(struct proxy_worker *w, struct loop *l);

/* `done` runs exactly once, later, unless the worker ends before. */
void proxy_worker_do(struct proxy_worker *w, struct proxy_errand *e);

/* From now on no `done` is called. `cb` runs once, later, when no errand uses its storage. */
void proxy_worker_end(struct proxy_worker *w, void (*cb)(struct proxy_worker *w));

#endif
