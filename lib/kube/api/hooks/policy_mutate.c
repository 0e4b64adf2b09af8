/* Applies MutatingAdmissionPolicies, ordered by the names of the policies and then of their
 * bindings.
 *
 * A binding works on a copy of the object. If an authorizer has to be waited for, the copy is
 * dropped and the binding starts again. */
#include <stdlib.h>

#include "base/view.h"
#include "kube/api/hooks/hook_int.h"
#include "kube/api/hooks/policy_int.h"
#include "kube/object/custom/custom.h"
#include "kube/object/kinds/convert.h"
#include "kube/storage/registry/mutation.h"

/* Policies may be reloaded during a wait, so a turn does not point to them. */
struct policy_turn {
    struct kvs_view name; /* of the binding */
    size_t binding;       /* its index when the pass began */
    size_t policy;        /* likewise */
    const struct kube_resource *version;
};

struct mutation {
    struct hook_run *run;
    const struct api_binding *binding;
    const struct kube_resource *type;
    struct kube_cel_policy_input input;
    yyjson_mut_val
        *invoked; /* names of parameters: recorded by the first pass, due in the second */
    struct kube_status status;
    struct buf why;
};

/* --- one binding ------------------------------------------------------------------------------ */

static bool policy_is(const struct mutation *m, const char *field, const char *value)
{
    return kube_json_is(kube_json_get(m->binding->policy->object, "spec"), field, value);
}

/* Applies the failurePolicy to the failure in m->why. */
static int mutation_failed(struct mutation *m, const char *reason)
{
    struct kvs_view policy = kube_meta_name(m->binding->policy->object);
    struct kvs_view binding = kube_meta_name(m->binding->object);
    struct kube_status *s = &m->status;

    if (policy_is(m, "failurePolicy", "Ignore")) {
        buf_clear(&m->why);
        return 0;
    }
    kube_status_forbidden(s, m->run->request.resource, m->run->request.name, "denied");
    s->reason = reason;
    buf_clear(&s->message);
    buf_printf(&s->message, "policy '%.*s' with binding '%.*s' denied request: ", (int)policy.len,
               (const char *)policy.data, (int)binding.len, (const char *)binding.data);
    buf_append_view(&s->message, buf_view(&m->why));
    s->causes = arena_calloc(&s->arena, 1, sizeof *s->causes);
    if (s->causes == NULL ||
        arena_copy(&s->arena, buf_view(&s->message), &s->causes->message) != 0) {
        return KVS_E_NOMEM;
    }
    s->causes->reason = "";
    s->n_causes = 1;
    return KVS_E_INVALID;
}

static int mutation_apply(struct mutation *m, size_t index)
{
    struct kube_request *q = m->run->q;
    yyjson_mut_val *patch;
    int err;

    if (m->run->request.options != NULL) {
        buf_append_str(&m->why, "the options of a connection cannot be mutated");
        return mutation_failed(m, "Invalid");
    }
    err = kube_cel_policy_mutation(m->binding->policy->compiled, index, &m->input, q->doc, &patch,
                                   &m->why);
    if (err == 0) {
        err = kube_request_mutate(q, m->type, patch, &m->input.object, &m->why);
    }
    if (err == KVS_E_MALFORMED) { /* regardless of failurePolicy, as in Kubernetes */
        kube_status_internal(&m->status, "%.*s", PRINT_VIEW(m->why));
        return KVS_E_INVALID;
    }
    return err == KVS_E_INVALID ? mutation_failed(m, "Invalid") : err;
}

static int mutation_invoke(void *ctx, yyjson_mut_val *params)
{
    struct mutation *m = ctx;
    const struct kube_cel_policy *policy = m->binding->policy->compiled;
    struct kvs_view name = params == NULL ? VIEW_LITERAL("") : kube_meta_name(params);
    yyjson_mut_doc *doc = m->run->q->doc;
    bool matches;
    int err;

    if (m->run->is_second && yyjson_mut_obj_getn(m->invoked, name.data, name.len) == NULL) {
        return 0;
    }
    m->input.params = params;
    err = kube_cel_policy_matches(policy, &m->input, &matches, &m->why);
    if (err != 0) {
        return err == KVS_E_INVALID ? mutation_failed(m, "Invalid") : err;
    }
    buf_clear(&m->why);
    if (matches && !m->run->is_second && policy_is(m, "reinvocationPolicy", "IfNeeded") &&
        !yyjson_mut_obj_add(m->invoked, yyjson_mut_strn(doc, name.data, name.len),
                            yyjson_mut_true(doc))) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; matches && err == 0 && i < kube_cel_policy_n_mutations(policy); i++) {
        err = mutation_apply(m, i);
    }
    return err;
}

static void mutation_authorized(struct api_call *c)
{
    hook_run_resume(c->go_on_ctx);
}

static int mutation_evaluate(struct mutation *m)
{
    struct policy_params each = {.q = m->run->q, .found = mutation_invoke, .ctx = m};
    struct api_call *c = m->run->q->hook_ctx;
    int err;

    c->go_on = mutation_authorized;
    c->go_on_ctx = m->run;
    err = policy_each_params(m->run->hooks->mutating, m->binding, &each);
    if (c->go_on == NULL) { /* see authority.c */
        c->go_on = mutation_authorized;
        return KUBE_HOOK_WAITS;
    }
    c->go_on = NULL;
    if (each.failure == NULL) {
        return err;
    }
    buf_printf(&m->why, "failed to configure binding: %s", each.failure);
    return mutation_failed(m, "Forbidden");
}

/* --- its result ------------------------------------------------------------------------------- */

static void result_take(struct hook_run *run, int err)
{
    if (run->convert.status.code != 0) {
        hook_run_refuse(run, 0, &run->convert.status);
    } else if (err != 0) {
        run->err = err;
    } else {
        hook_run_take(run, run->convert.object);
        hook_run_changed(run);
    }
    kube_status_fini(&run->convert.status);
}

static void result_converted(struct hook_convert *c)
{
    struct hook_run *run = container_of(c, struct hook_run, convert);

    result_take(run, 0);
    hook_run_resume(run);
}

static int result_convert(struct hook_run *run)
{
    const struct kube_resource *from = run->pass.turns[run->pass.next - 1].version;
    yyjson_mut_val *object = run->pass.result;
    int err;

    run->pass.result = NULL;
    run->convert = (struct hook_convert){.q = run->q, .object = object, .cb = result_converted};
    kube_status_init(&run->convert.status);
    err = run->request.type != NULL ? 0 : hook_convert(&run->convert, from, run->request.resource);
    if (err == KUBE_CONVERT_ASKS) {
        return KUBE_HOOK_WAITS;
    }
    result_take(run, err);
    return 0;
}

/* --- a pass ----------------------------------------------------------------------------------- */

/* NULL if it or its policy was deleted during a wait. */
static const struct api_binding *turn_binding(const struct api_policies *p,
                                              const struct policy_turn *turn)
{
    for (size_t i = 0; i < p->n_bindings; i++) {
        const struct api_binding *binding = &p->bindings[(turn->binding + i) % p->n_bindings];

        if (view_equal(kube_meta_name(binding->object), turn->name)) {
            return binding->policy == NULL ? NULL : binding;
        }
    }
    return NULL;
}

static int turn_end(struct mutation *m, const struct policy_turn *turn, yyjson_mut_val *before)
{
    struct hook_run *run = m->run;

    run->pass.next++;
    if (!run->is_second && yyjson_mut_obj_size(m->invoked) > 0) {
        run->wants_second = true;
        if (!yyjson_mut_obj_add(run->pass.again,
                                yyjson_mut_strn(run->q->doc, turn->name.data, turn->name.len),
                                m->invoked)) {
            return KVS_E_NOMEM;
        }
    }
    if (before != m->input.object && !kube_json_equal(before, m->input.object)) {
        run->pass.result = m->input.object;
    }
    return 0;
}

static int turn_take(struct hook_run *run, const struct policy_turn *turn)
{
    struct mutation m = {
        .run = run,
        .binding = turn_binding(run->hooks->mutating, turn),
        .type = run->request.type != NULL ? run->request.type : turn->version,
        .invoked = run->is_second
                       ? yyjson_mut_obj_getn(run->pass.again, turn->name.data, turn->name.len)
                       : yyjson_mut_obj(run->q->doc)};
    int err = api_policy_input(run->hooks->api, run->q, &run->request, turn->version, &m.input);
    yyjson_mut_val *before = m.input.object;

    kube_status_init(&m.status);
    if (err == 0 && m.binding != NULL) {
        err = mutation_evaluate(&m);
    }
    if (err == 0) {
        err = turn_end(&m, turn, before);
    }
    if (err == KVS_E_INVALID) {
        hook_run_refuse(run, 0, &m.status);
    } else if (err < 0) {
        run->err = err;
    }
    buf_fini(&m.why);
    kube_status_fini(&m.status);
    return err;
}

static bool turn_take_in_batch(struct hook_run *run)
{
    const struct api_policies *p = run->hooks->mutating;
    const struct policy_turn *turn = &run->pass.turns[run->pass.next];
    const struct api_binding *binding = policies_are_current(p) ? turn_binding(p, turn) : NULL;

    if (binding == NULL || !policy_can_run_in_batch(p, binding) ||
        !kube_resource_is_compiled(turn->version)) {
        return false;
    }
    (void)turn_take(run, turn); /* it waits only for the authorizer, and records its errors */
    return true;
}

static int pass_step(struct hook_run *run)
{
    struct policy_pass *pass = &run->pass;
    int outcome;

    if (pass->result != NULL) {
        return result_convert(run);
    }
    pass->wanted = pass->turns[pass->next].version;
    outcome = hook_run_convert(run, hook_run_resume);
    if (outcome == KUBE_HOOK_WAITS || !hook_run_is_well(run)) {
        return outcome;
    }
    return hook_run_batch(run, turn_take_in_batch) ? KUBE_HOOK_WAITS
                                                   : turn_take(run, &pass->turns[pass->next]);
}

static int turn_order(const void *left, const void *right)
{
    const struct policy_turn *a = left;
    const struct policy_turn *b = right;

    return a->policy != b->policy ? (a->policy > b->policy) - (a->policy < b->policy)
                                  : (a->binding > b->binding) - (a->binding < b->binding);
}

static int pass_begin(struct hook_run *run)
{
    const struct api_policies *p = run->hooks->mutating;
    struct policy_pass *pass = &run->pass;

    pass->turns = arena_calloc(run->q->arena, p->n_bindings + 1, sizeof *pass->turns);
    pass->again = pass->again != NULL ? pass->again : yyjson_mut_obj(run->q->doc);
    if (pass->turns == NULL || pass->again == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < p->n_bindings; i++) {
        struct kvs_view name = kube_meta_name(p->bindings[i].object);
        struct policy_turn turn = {.binding = i,
                                   .version = policy_version(&p->bindings[i], &run->request)};

        if (turn.version == NULL ||
            (run->is_second && yyjson_mut_obj_getn(pass->again, name.data, name.len) == NULL)) {
            continue;
        }
        if (arena_copy(run->q->arena, name, &turn.name) != 0) {
            return KVS_E_NOMEM;
        }
        turn.policy = (size_t)(p->bindings[i].policy - p->policies);
        pass->turns[pass->n_turns++] = turn;
    }
    qsort(pass->turns, pass->n_turns, sizeof *pass->turns, turn_order);
    return 0;
}

int hook_run_policies(struct hook_run *run)
{
    struct api_policies *p = run->hooks->mutating;
    struct policy_pass *pass = &run->pass;

    if (!pass->has_begun && run->request.object != NULL && api_policies_exist(p)) {
        if (hook_run_await_params(run, p) == KUBE_HOOK_WAITS) {
            return KUBE_HOOK_WAITS;
        }
        run->err = run->err != 0 ? run->err : pass_begin(run);
    } else if (pass->next < pass->n_turns) {
        run->err = policies_refresh(p);
    }
    pass->has_begun = true;
    while (hook_run_is_well(run) && (pass->result != NULL || pass->next < pass->n_turns)) {
        if (pass_step(run) == KUBE_HOOK_WAITS) {
            return KUBE_HOOK_WAITS;
        }
    }
    pass->wanted = NULL;
    return 0;
}
