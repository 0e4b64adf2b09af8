/* Keeps an expensive request from holding the loop: its pure steps run on a worker thread, and it
 * waits while its client is paused.
 *
 * A step on a worker may use the request's document, status, warnings and body. It may not use
 * caches, the request's arena or callbacks. A custom resource's definition can change meanwhile, so
 * the step sees a private copy of it. */
#include "base/assert.h"
#include "base/attr.h"
#include "kube/object/custom/custom.h"
#include "kube/storage/registry/registry_int.h"

struct kube_pacer *request_clock_start(struct kube_request *q)
{
    if (q->pacer != NULL) {
        q->pacer->start(q->pacer_ctx);
    }
    return q->pacer;
}

void request_clock_stop(struct kube_pacer *p)
{
    if (p != NULL) {
        p->stop(p);
    }
}

uint64_t request_pause_ms(struct kube_request *q)
{
    return q->pacer == NULL ? 0 : q->pacer->pause_ms(q->pacer_ctx);
}

void request_resume(struct kube_request *q, int outcome)
{
    struct kube_pacer *p = request_clock_start(q);

    kvs_assert(q->state == REQUEST_WAITING);
    request_proceed(q, request_confirm(q, outcome == 0 ? request_go_on_paced(q) : outcome));
    request_clock_stop(p);
}

static void pace_pause_over(struct loop_timer *t)
{
    request_resume(container_of(t, struct kube_request, pace.pause), 0);
}

int request_go_on_paced(struct kube_request *q)
{
    uint64_t pause_ms = request_pause_ms(q);

    if (pause_ms == 0) {
        return q->batch.step != NULL ? request_batch(q, q->batch.step) : request_go_on(q);
    }
    loop_timer_init(q->registry->loop, &q->pace.pause, pace_pause_over);
    loop_timer_start(&q->pace.pause, pause_ms);
    return REQUEST_WAITING;
}

static void pace_run(struct kube_job *j)
{
    struct kube_request *q = container_of(j, struct kube_request, pace.job);

    q->pace.outcome = q->pace.step(q);
}

static void pace_done(struct kube_job *j)
{
    struct kube_request *q = container_of(j, struct kube_request, pace.job);

    kvs_assert(q->route == &q->pace.route);
    q->route = q->pace.shared_route;
    q->pace.step = NULL;
    request_resume(q, q->pace.outcome);
}

int request_offload(struct kube_request *q, int (*step)(struct kube_request *q))
{
    struct kube_request_pace *p = &q->pace;

    kvs_assert(q->route != &p->route);
    if (q->batch.is_running) {
        q->batch.step = step;
        return REQUEST_WAITING;
    }
    p->route = *q->route;
    if (p->route.resource->custom != NULL) {
        if (p->defined == NULL) {
            p->defined = kube_custom_copy(kube_defined_of(p->route.resource));
        }
        if (p->defined == NULL) {
            return KVS_E_NOMEM;
        }
        p->route.resource = &p->defined->resource;
    }
    p->shared_route = q->route;
    q->route = &p->route;
    p->has_no_nodes = request_rules(q).has_no_nodes;
    rng_init(&p->rng, rng_next(&q->registry->rng));
    p->step = step;
    p->job = (struct kube_job){.run = pace_run, .done = pace_done};
    q->pacer->submit(q->pacer_ctx, &p->job);
    return REQUEST_WAITING;
}

int request_compute(struct kube_request *q, int (*step)(struct kube_request *q))
{
    if (q->batch.is_on && !q->batch.is_running) {
        return request_batch(q, step);
    }
    return q->pace.is_large ? request_offload(q, step) : step(q);
}
