/* Evaluates admission policies in the loop's batches (loop/workers.h).
 *
 * Policies and namespaces can change between posting a job and running it. So the job itself checks
 * that it has only to read what the loop owns; if not, the loop evaluates the policies. */
#include "kube/api/api_share.h"
#include "kube/api/hooks/hook_int.h"
#include "kube/api/hooks/policy_int.h"
#include "kube/object/custom/custom.h"

enum { POLICY_US = 20 };

static bool params_are_ready(const struct api_policies *p, const struct api_binding *binding)
{
    const struct kube_resource *r = policy_params_resource(p, policy_param_kind(binding));

    return r == NULL || ((r->custom == NULL || kube_defined_of(r)->keeper != NULL) &&
                         kube_registry_cache(p->api->registry, r) != NULL &&
                         kube_registry_cache(p->api->registry, r)->loaded);
}

bool policy_can_run_in_batch(const struct api_policies *p, const struct api_binding *binding)
{
    return !kube_cel_policy_asks(binding->policy->compiled) && params_are_ready(p, binding);
}

bool hook_run_judge_in_batch(struct hook_run *run)
{
    struct api_policies *p = run->hooks->api->policies;
    struct kube_hook_shape shape;

    if (!policies_are_current(p)) {
        return false;
    }
    for (size_t i = 0; i < p->n_bindings; i++) {
        const struct kube_resource *r = policy_version(&p->bindings[i], &run->request);

        if (r != NULL && (!kube_hook_shape_of(&run->request, r, &shape) ||
                          !policy_can_run_in_batch(p, &p->bindings[i]))) {
            return false;
        }
    }
    run->err = api_policies_judge(p, run->q, &run->request);
    run->is_judged = true;
    return true;
}

static void batch_run(struct loop_job *j)
{
    struct hook_run *run = container_of(j, struct hook_run, batch.job);

    hook_run_find_namespace(run);
    run->batch.is_declined = !run->batch.evaluate(run);
}

/* Like any other step of a request, it waits while its client is paused. */
static void batch_resume(struct loop_timer *t)
{
    struct hook_run *run = container_of(t, struct hook_run, batch.pause);
    uint64_t pause_ms = api_share_pause_ms(run->q->hook_ctx);
    struct api_shares *shares;

    if (pause_ms > 0) {
        loop_timer_start(t, pause_ms);
        return;
    }
    shares = api_share_start(run->q->hook_ctx);
    hook_run_resume(run);
    api_share_stop(shares);
}

static void batch_done(struct loop_job *j)
{
    struct hook_run *run = container_of(j, struct hook_run, batch.job);

    run->q->pacer->charge(run->q->pacer_ctx, j->cpu_ns);
    batch_resume(&run->batch.pause);
}

bool hook_run_batch(struct hook_run *run, bool (*evaluate)(struct hook_run *run))
{
    const struct kube_request *q = run->q;
    const struct api_call *c = q->hook_ctx;
    struct hook_batch *b = &run->batch;

    /* The deletions of a collection share their call, and so its audit event. */
    if (b->is_declined || q->pacer == NULL || c->route.action == KUBE_ACTION_DELETECOLLECTION) {
        return false;
    }
    b->evaluate = evaluate;
    b->job = (struct loop_job){.run = batch_run,
                               .done = batch_done,
                               .cost_us = POLICY_US + kube_job_cost_us(q->body.len),
                               .is_metered = q->pacer->is_metered(q->pacer_ctx)};
    loop_timer_init(c->api->loop, &b->pause, batch_resume);
    loop_job_post(c->api->loop, &b->job);
    return true;
}
