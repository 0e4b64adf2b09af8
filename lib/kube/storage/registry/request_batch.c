/* Runs the pure steps of ordinary requests in parallel, in the loop's batches (loop/workers.h).
 *
 * Such a step may change only its own request. The loop waits meanwhile, so it may read a custom
 * resource's definition, but not compile it. */
#include "base/attr.h"
#include "kube/object/custom/custom.h"
#include "kube/storage/registry/registry_int.h"

enum { STEPS_US = 15 }; /* what the smallest objects take */

/* The definition may have changed since the job was posted. */
static bool definition_is_ready(const struct kube_request *q)
{
    const struct kube_resource *r = q->route->resource;

    return r->custom == NULL ||
           (kube_resource_is_compiled(r) && r->custom->has_versions == q->batch.had_versions);
}

static int batch_step(struct kube_request *q)
{
    int (*step)(struct kube_request * q) = q->batch.step;

    q->batch.step = NULL;
    return step(q);
}

/* Hooks and the refusal of an address refer to the trees later. */
static bool doc_is_needed(const struct kube_request *q)
{
    if (q->hook != NULL || q->dry_run || q->plan.taken.n > 0) {
        return true;
    }
    return q->batch.outcome == 0 ? !request_is_built(q) || !request_answers_with_value(q)
                                 : q->batch.outcome != REQUEST_ANSWERED;
}

static void batch_run(struct loop_job *j)
{
    struct kube_request *q = container_of(j, struct kube_request, batch.job);
    struct kube_request_batch *b = &q->batch;

    if (definition_is_ready(q)) {
        b->is_running = true;
        b->outcome = batch_step(q);
        while (b->outcome == 0 && request_step_is_pure(q)) {
            b->outcome = q->steps[q->step++](q);
        }
        b->is_running = false;
        if (!doc_is_needed(q)) {
            request_drop_doc(q); /* the next job reuses the memory while it is in the CPU's cache */
        }
    }
}

static void batch_done(struct loop_job *j)
{
    struct kube_request *q = container_of(j, struct kube_request, batch.job);
    struct kube_request_batch *b = &q->batch;
    struct kube_pacer *p = request_clock_start(q);
    int (*step)(struct kube_request * q) = b->step;

    p->charge(q->pacer_ctx, j->cpu_ns);
    if (b->outcome == REQUEST_WAITING) { /* `step` has turned out to be expensive */
        b->step = NULL;
        b->outcome = request_offload(q, step);
    } else if (j->has_run && step != NULL) {
        b->outcome = batch_step(q);
    }
    request_resume(q, b->outcome);
    request_clock_stop(p);
}

int request_batch(struct kube_request *q, int (*step)(struct kube_request *q))
{
    struct kube_request_batch *b = &q->batch;

    b->step = step;
    b->outcome = 0;
    b->job = (struct loop_job){.run = batch_run,
                               .done = batch_done,
                               .cost_us = STEPS_US + kube_job_cost_us(b->bytes),
                               .is_metered = q->pacer->is_metered(q->pacer_ctx)};
    rng_init(&q->pace.rng, rng_next(&q->registry->rng));
    loop_job_post(q->registry->loop, &b->job);
    return REQUEST_WAITING;
}

void request_weigh(struct kube_request *q, size_t stored_bytes)
{
    const struct kube_custom *custom = q->route->resource->custom;
    bool may_leave_loop = q->pacer != NULL && !q->across.is_on;

    q->batch.bytes = q->body.len + stored_bytes;
    q->batch.had_versions = custom != NULL && custom->has_versions;
    q->pace.is_large = may_leave_loop && q->batch.bytes >= KUBE_LARGE_BYTES;
    q->batch.is_on = may_leave_loop && !q->pace.is_large;
}
