/* Runs blocking jobs one at a time: several parts of the proxy write to the kernel, and neither
 * libnftables nor iptables should be used concurrently. Loop thread. */
#ifndef KUBE_PROXY_WORKER_H
#define KUBE_PROXY_WORKER_H

#include "base/list.h"
#include "loop/loop.h"

/* Owned by the caller; must stay valid until `done` is called. */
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
    struct loop_timer again; /* retries after running out of memory */
    struct loop_task ended;
    void (*end_cb)(struct proxy_worker *w); /* set: no further job starts */
};

void proxy_worker_init(struct proxy_worker *w, struct loop *l);

/* `done` runs exactly once, later, unless the worker ends before. */
void proxy_worker_do(struct proxy_worker *w, struct proxy_errand *e);

/* From now on no `done` is called. `cb` runs once, later, when no errand uses its storage. */
void proxy_worker_end(struct proxy_worker *w, void (*cb)(struct proxy_worker *w));

#endif
