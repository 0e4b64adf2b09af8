/* A hook or policy that is registered for another version of a resource sees objects in that
 * version. They are converted once per version before the first call, and again after each
 * change. */
#include "base/arena.h"
#include "kube/api/hooks/hook_int.h"
#include "kube/api/hooks/policy.h"
#include "kube/object/kinds/convert.h"

/* True if the hook was already called for the last time. */
static bool run_is_past(const struct hook_run *run, size_t at)
{
    return run->stage == KUBE_HOOK_MUTATE && !run->table->hooks.items[at].runs_again &&
           (run->is_second || at < run->next);
}

/* A version that still has to be converted to; NULL: none. */
static const struct kube_resource *run_wants(struct hook_run *run)
{
    const struct kube_hooks *hooks = &run->table->hooks;
    const struct kube_resource *r;
    struct kube_hook_shape shape;

    if (run->pass.wanted != NULL) {
        return kube_hook_shape_of(&run->request, run->pass.wanted, &shape) ? NULL
                                                                           : run->pass.wanted;
    }
    for (size_t i = 0; i < hooks->n; i++) {
        if (!run_is_past(run, i) && kube_hook_matches(&hooks->items[i], &run->request, &r) &&
            !kube_hook_shape_of(&run->request, r, &shape)) {
            return r;
        }
    }
    return run->stage == KUBE_HOOK_VALIDATE && !run->is_judged
               ? api_policies_want(run->hooks->api->policies, &run->request)
               : NULL;
}

static int run_keep_shape(struct hook_run *run, const struct kube_resource *r)
{
    struct kube_hook_shape *shape = arena_calloc(run->q->arena, 1, sizeof *shape);

    if (shape == NULL) {
        return KVS_E_NOMEM;
    }
    *shape = (struct kube_hook_shape){.next = run->request.shapes,
                                      .resource = r,
                                      .object = run->convert.object,
                                      .old = run->convert.old};
    run->request.shapes = shape;
    return 0;
}

static void run_take_shape(struct hook_run *run, const struct kube_resource *r, int err)
{
    if (err == 0) {
        err = run_keep_shape(run, r);
    }
    if (err == KVS_E_INVALID) {
        hook_run_refuse(run, 0, &run->convert.status);
    } else if (err != 0) {
        run->err = err;
    }
    kube_status_fini(&run->convert.status);
}

static void run_converted(struct hook_convert *c)
{
    struct hook_run *run = container_of(c, struct hook_run, convert);

    run_take_shape(run, c->conversion.to, c->status.code != 0 ? KVS_E_INVALID : 0);
    run->converted(run);
}

int hook_run_convert(struct hook_run *run, void (*again)(struct hook_run *run))
{
    const struct kube_resource *r;

    if (!kube_resource_has_versions(run->request.resource)) {
        return 0;
    }
    while (hook_run_is_well(run) && (r = run_wants(run)) != NULL) {
        int err;

        run->convert = (struct hook_convert){.q = run->q,
                                             .object = run->request.object,
                                             .old = run->request.old,
                                             .cb = run_converted};
        kube_status_init(&run->convert.status);
        run->converted = again;
        err = hook_convert(&run->convert, run->request.resource, r);
        if (err == KUBE_CONVERT_ASKS) {
            return KUBE_HOOK_WAITS;
        }
        run_take_shape(run, r, err);
    }
    return 0;
}
