/* Conditions and policies can use `authorizer`, which may have to wait for a webhook. They are
 * first evaluated with the results discarded. The call keeps the decisions, so the real evaluation
 * does not wait. */
#include "kube/api/hooks/hook_int.h"

#include "kube/api/users/decide.h"
#include "kube/api/hooks/policy.h"

static int rehearse_conditions(struct hook_run *run)
{
    struct kube_cel_policy_input input;
    const struct kube_resource *resource;
    struct kube_hook_shape shape;
    struct buf why;
    bool matches;
    int err = 0;

    for (size_t i = 0; err == 0 && i < run->table->hooks.n; i++) {
        const struct kube_cel_policy *conditions = run->table->conditions[i];

        if (conditions == NULL || !kube_cel_policy_asks(conditions) ||
            !kube_hook_matches(&run->table->hooks.items[i], &run->request, &resource) ||
            !kube_hook_shape_of(&run->request, resource, &shape)) {
            continue;
        }
        buf_init(&why);
        err = api_policy_input(run->hooks->api, run->q, &run->request, resource, &input);
        if (err == 0) {
            err = kube_cel_policy_matches(conditions, &input, &matches, &why);
        }
        buf_fini(&why);
        err = err == KVS_E_INVALID ? 0 : err;
    }
    return err;
}

/* Discards the results. */
static int rehearse_policies(struct hook_run *run)
{
    struct api_policies *policies = run->hooks->api->policies;
    struct kube_request *q = run->q;
    size_t warnings = q->warnings.len;
    int err;

    if (run->stage != KUBE_HOOK_VALIDATE || run->is_judged || !api_policies_exist(policies) ||
        !api_policies_ask(policies, &run->request)) {
        return 0;
    }
    err = api_policies_judge(policies, q, &run->request);
    q->warnings.len = warnings;
    if (err == KVS_E_INVALID) {
        kube_status_fini(&q->status);
        kube_status_init(&q->status);
        err = 0;
    }
    return err;
}

int hook_run_rehearse(struct hook_run *run, void (*again)(struct api_call *c))
{
    struct api_call *c = run->q->hook_ctx;

    if (run->err != 0 || !api_decisions_ask(c->api)) {
        return 0;
    }
    c->go_on = again;
    c->go_on_ctx = run;
    run->err = rehearse_conditions(run);
    if (run->err == 0 && c->go_on != NULL) {
        run->err = rehearse_policies(run);
    }
    if (c->go_on == NULL) {
        c->go_on = again;
        run->err = 0;
        return KUBE_HOOK_WAITS;
    }
    c->go_on = NULL;
    return 0;
}
