#include "kube/api/api_workers.h"

#include "base/attr.h"

static void worker_run(struct loop_work *work)
{
    struct kube_job *job = container_of(work, struct api_worker, work)->job;

    job->run(job);
}

static void worker_done(struct loop_work *work)
{
    struct api_worker *worker = container_of(work, struct api_worker, work);
    struct kube_job *job = worker->job;

    worker->job = NULL;
    loop_task_post(worker->of->loop, &worker->of->dispatch);
    job->done(job);
}

static bool workers_serve(const struct api_workers *w, uint64_t client)
{
    for (size_t i = 0; i < ARRAY_LEN(w->at); i++) {
        if (w->at[i].job != NULL && w->at[i].job->client == client) {
            return true;
        }
    }
    return false;
}

static struct kube_job *workers_take(struct api_workers *w)
{
    LIST_FOREACH(it, &w->waiting)
    {
        struct kube_job *job = list_entry(it, struct kube_job, node);

        if (!workers_serve(w, job->client)) {
            list_remove(it);
            return job;
        }
    }
    return NULL;
}

static void workers_dispatch(struct loop_task *t)
{
    struct api_workers *w = container_of(t, struct api_workers, dispatch);

    for (size_t i = 0; i < ARRAY_LEN(w->at); i++) {
        struct api_worker *worker = &w->at[i];

        if (worker->job != NULL) {
            continue;
        }
        worker->job = workers_take(w);
        if (worker->job != NULL && loop_work_submit(w->loop, &worker->work) != 0) {
            worker_run(&worker->work);
            worker_done(&worker->work);
        }
    }
}

void api_workers_init(struct api_workers *w, struct loop *loop)
{
    w->loop = loop;
    list_init(&w->waiting);
    loop_task_init(&w->dispatch, workers_dispatch);
    for (size_t i = 0; i < ARRAY_LEN(w->at); i++) {
        w->at[i] = (struct api_worker){.work = {worker_run, worker_done}, .of = w};
    }
}

void api_workers_fini(struct api_workers *w)
{
    loop_task_cancel(&w->dispatch);
}

void api_workers_submit(struct api_workers *w, uint64_t client, struct kube_job *job)
{
    job->client = client;
    list_push_back(&w->waiting, &job->node);
    loop_task_post(w->loop, &w->dispatch);
}
