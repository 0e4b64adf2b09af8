/* Runs the jobs of expensive requests on worker threads: two at a time, and one for each client, so
 * that one client neither delays the jobs of the others nor multiplies the memory that a job takes.
 */
#ifndef KUBE_API_WORKERS_H
#define KUBE_API_WORKERS_H

#include "kube/storage/registry/pacer.h"

struct api_worker {
    struct loop_work work;
    struct api_workers *of;
    struct kube_job *job; /* NULL: idle */
};

struct api_workers {
    struct loop *loop;
    struct list waiting; /* struct kube_job.node */
    struct loop_task dispatch;
    struct api_worker at[2];
};

void api_workers_init(struct api_workers *w, struct loop *loop);
/* No job may be left. */
void api_workers_fini(struct api_workers *w);

void api_workers_submit(struct api_workers *w, uint64_t client, struct kube_job *job);

#endif
