#include "kube/node/proxy/driver/worker.h"

#include "base/attr.h"

enum { AGAIN_MS = 100 };

static void worker_run(struct loop_work *work)
{
    struct proxy_errand *e = container_of(work, struct proxy_worker, work)->now;

    e->run(e);
}

static void worker_next(struct proxy_worker *w)
{
    struct list *node;

    if (w->now == NULL && w->end_cb == NULL && (node = list_pop_front(&w->waiting)) != NULL) {
        w->now = list_entry(node, struct proxy_errand, node);
        if (loop_work_submit(w->loop, &w->work) != 0) {
            list_push_front(&w->waiting, node);
            w->now = NULL;
            loop_timer_start(&w->again, AGAIN_MS);
        }
    }
}

static void worker_done(struct loop_work *work)
{
    struct proxy_worker *w = container_of(work, struct proxy_worker, work);
    struct proxy_errand *e = w->now;

    w->now = NULL;
    if (w->end_cb != NULL) {
        w->end_cb(w);
        return;
    }
    worker_next(w);
    e->done(e);
}

static void worker_again(struct loop_timer *timer)
{
    worker_next(container_of(timer, struct proxy_worker, again));
}

static void worker_ended(struct loop_task *task)
{
    struct proxy_worker *w = container_of(task, struct proxy_worker, ended);

    w->end_cb(w);
}

void proxy_worker_init(struct proxy_worker *w, struct loop *l)
{
    *w = (struct proxy_worker){.loop = l, .work = {.run = worker_run, .done = worker_done}};
    list_init(&w->waiting);
    loop_timer_init(l, &w->again, worker_again);
    loop_task_init(&w->ended, worker_ended);
}

void proxy_worker_do(struct proxy_worker *w, struct proxy_errand *e)
{
    list_push_back(&w->waiting, &e->node);
    worker_next(w);
}

void proxy_worker_end(struct proxy_worker *w, void (*cb)(struct proxy_worker *w))
{
    w->end_cb = cb;
    loop_timer_stop(&w->again);
    if (w->now == NULL) {
        loop_task_post(w->loop, &w->ended);
    }
}
