/* Evaluates a policy for one request. */
#include "kube/object/cel/policy_int.h"

#include <string.h>

#include "base/view.h"
#include "kube/object/cel/environment.h"
#include "kube/object/cel/value.h"

enum { RUN_MEMORY_MAX = 64 << 20, MESSAGE_MAX = 5 << 10 };

/* ---- the policy's variables ------------------------------------------------------------------ */

/* Each variable is evaluated on first use. */
struct policy_run {
    const struct kube_cel_policy *policy;
    struct cel_run run;
    struct cel_value values[VAR_COUNT];
    struct cel_value *own;
    bool *is_known;
    uint64_t cost; /* of all expressions so far */
};

static struct policy_run *run_of(struct cel_run *run)
{
    return container_of(run, struct policy_run, run);
}

/* Evaluates an expression inside another one, then restores the outer one's state. */
static struct cel_value run_nested(struct cel_run *run, const struct cel_program *program)
{
    const struct cel_run outer = *run;
    struct cel_value value = cel_eval(program, run);

    run->locals = outer.locals;
    run->patterns = outer.patterns;
    run->cost += outer.cost;
    run->steps += outer.steps;
    return value;
}

/* As in Kubernetes, a loop over the variables gets their values and not their names. */
static struct cel_value variables_at(struct cel_run *run, const struct cel_value *v, size_t index)
{
    struct policy_run *p = run_of(run);
    const struct policy_expression *e = &p->policy->variables.items[index];

    (void)v;
    if (!p->is_known[index]) {
        p->is_known[index] = true; /* A variable that refers to itself gets this error. */
        p->own[index] = cel_fail(run, "variable '%s' depends on itself", e->name);
        if (e->program != NULL) {
            p->own[index] = run_nested(run, e->program);
        }
    }
    return p->own[index];
}

static bool variables_find(struct cel_run *run,
                           const struct cel_value *v,
                           const struct cel_value *key,
                           struct cel_value *ret_value)
{
    const struct policy_list *list = &run_of(run)->policy->variables;

    for (size_t i = 0; key->kind == CEL_STRING && i < list->n; i++) {
        if (view_equal_str(key->u.text, list->items[i].name)) {
            *ret_value = variables_at(run, v, i);
            return true;
        }
    }
    return false;
}

static size_t variables_len(const struct cel_value *v)
{
    return v->u.ref.more.len;
}

/* Nothing else walks through them: a variable may hold `variables`, so that walk might not end. */
static bool variables_next(struct cel_run *run,
                           const struct cel_value *v,
                           struct cel_cursor *cursor,
                           struct cel_value *ret_key,
                           struct cel_value *ret_value)
{
    (void)run;
    (void)v;
    (void)cursor;
    (void)ret_key;
    (void)ret_value;
    return false;
}

static const struct cel_class variables_class = {
    .at = variables_at, .find = variables_find, .len = variables_len, .next = variables_next};

/* ---- evaluation ------------------------------------------------------------------------------ */

static struct cel_value input_value(yyjson_mut_val *value)
{
    return value == NULL ? cel_null() : kube_cel_value(value);
}

static bool run_begin(struct policy_run *r,
                      const struct kube_cel_policy *policy,
                      const struct kube_cel_policy_input *input,
                      struct arena *arena)
{
    size_t n = policy->variables.n;

    *r = (struct policy_run){.policy = policy,
                             .run = {.arena = arena, .cost_max = KUBE_CEL_CALL_COST_MAX},
                             .own = arena_calloc(arena, n + 1, sizeof(struct cel_value)),
                             .is_known = arena_calloc(arena, n + 1, sizeof(bool))};
    r->values[VAR_OBJECT] = input_value(input->object);
    r->values[VAR_OLD_OBJECT] = input_value(input->old);
    r->values[VAR_REQUEST] = input_value(input->request);
    r->values[VAR_AUTHORIZER] = kube_cel_authorizer_value(arena, input->authorizer);
    r->values[VAR_PARAMS] = input_value(input->params);
    r->values[VAR_NAMESPACE] = input_value(input->namespace);
    r->values[VAR_VARIABLES] = (struct cel_value){.kind = CEL_MAP};
    r->values[VAR_VARIABLES].u.ref.class = &variables_class;
    r->values[VAR_VARIABLES].u.ref.more.len = n;
    r->run.variables = r->values;
    return r->own != NULL && r->is_known != NULL;
}

/* False: `message` says what went wrong. */
static bool expression_run(struct policy_run *r,
                           const struct policy_expression *e,
                           struct cel_value *ret_value,
                           struct buf *message)
{
    if (e->program == NULL) {
        buf_printf(message, "expression '%s' cannot be compiled", e->text);
        return false;
    }
    *ret_value = cel_eval(e->program, &r->run);
    r->cost += r->run.cost;
    if (r->cost > KUBE_CEL_OBJECT_COST_MAX) {
        buf_append_str(message, "validation failed due to running out of cost budget, no further "
                                "validation rules will be run");
        return false;
    }
    if (cel_is_error(ret_value)) {
        buf_printf(message, "expression '%s' resulted in error: ", e->text);
        buf_append_view(message, ret_value->u.text);
        return false;
    }
    return true;
}

static bool value_is_true(const struct cel_value *v)
{
    return v->kind == CEL_BOOL && v->u.boolean;
}

/* The result of a messageExpression is used if it is one line that fits into a response. */
static bool is_message(struct kvs_view text)
{
    return text.len > 0 && text.len <= MESSAGE_MAX && memchr(text.data, '\n', text.len) == NULL;
}

static void
expression_explain(struct policy_run *r, const struct policy_expression *e, struct buf *to)
{
    struct cel_value said = {.kind = CEL_NULL};
    struct kvs_view text = view_make("", 0);

    if (e->message != NULL) {
        said = cel_eval(e->message, &r->run);
    }
    if (said.kind == CEL_STRING) {
        text = view_trim_space(said.u.text);
    }
    if (!is_message(text)) {
        text = view_trim_space(view_str(e->said));
    }
    if (text.len == 0) {
        buf_append_str(to, "failed expression: ");
        text = view_trim_space(view_str(e->text));
    }
    buf_append_view(to, text);
}

/* A false condition takes precedence over one that fails. */
static int run_match(struct policy_run *r, bool *ret_matches, struct buf *message)
{
    const struct policy_list *conditions = &r->policy->conditions;
    struct cel_value value;
    int err = 0;

    *ret_matches = false;
    for (size_t i = 0; i < conditions->n; i++) {
        if (!expression_run(r, &conditions->items[i], &value, message)) {
            err = KVS_E_INVALID; /* continue: another one may be false */
        } else if (!value_is_true(&value)) {
            return 0;
        }
    }
    *ret_matches = err == 0;
    return err;
}

int kube_cel_policy_matches(const struct kube_cel_policy *policy,
                            const struct kube_cel_policy_input *input,
                            bool *ret_matches,
                            struct buf *message)
{
    struct policy_run r;
    struct arena arena;
    int err = KVS_E_NOMEM;

    arena_init(&arena, RUN_MEMORY_MAX);
    if (run_begin(&r, policy, input, &arena)) {
        err = run_match(&r, ret_matches, message);
    }
    arena_fini(&arena);
    return message->failed ? KVS_E_NOMEM : err;
}

/* The callback that receives findings. */
struct policy_listener {
    int (*found)(void *ctx, const struct kube_cel_finding *finding);
    void *ctx;
};

/* Empties `message`. */
static int listener_tell(const struct policy_listener *l,
                         const char *reason,
                         bool is_failure,
                         size_t index,
                         struct buf *message)
{
    const struct kube_cel_finding finding = {
        .is_failure = is_failure, .index = index, .message = buf_view(message), .reason = reason};
    int err = message->failed ? KVS_E_NOMEM : l->found(l->ctx, &finding);

    buf_clear(message);
    return err;
}

/* Annotations have a budget of their own. Earlier releases stored some that cannot be compiled, and
 * never ran them; these are skipped. */
static int
policy_annotate(struct policy_run *r, const struct policy_listener *l, struct buf *message)
{
    const struct policy_list *list = &r->policy->annotations;
    int err = 0;

    r->cost = 0;
    for (size_t i = 0; err == 0 && i < list->n && r->cost <= KUBE_CEL_OBJECT_COST_MAX; i++) {
        struct kube_cel_finding finding = {
            .index = i, .reason = "Invalid", .annotation = list->items[i].name};
        struct cel_value value;

        if (list->items[i].program == NULL) {
            continue;
        }
        finding.is_failure = !expression_run(r, &list->items[i], &value, message);
        if (finding.is_failure) {
            finding.message = buf_view(message);
        } else if (value.kind == CEL_STRING) {
            finding.message = view_trim_space(value.u.text);
        }
        if (message->failed) {
            err = KVS_E_NOMEM;
        } else if (finding.message.len > 0) {
            err = l->found(l->ctx, &finding);
        }
        buf_clear(message);
    }
    return err;
}

static int policy_ask(struct policy_run *r, const struct policy_listener *l, struct buf *message)
{
    const struct kube_cel_policy *p = r->policy;
    struct cel_value value;
    bool matches;
    int err = 0;

    if (run_match(r, &matches, message) != 0) {
        return listener_tell(l, "Invalid", true, 0, message);
    }
    for (size_t i = 0; matches && err == 0 && i < p->validations.n; i++) {
        const struct policy_expression *e = &p->validations.items[i];

        if (!expression_run(r, e, &value, message)) {
            err = listener_tell(l, "Invalid", true, i, message);
            matches = r->cost <= KUBE_CEL_OBJECT_COST_MAX;
        } else if (!value_is_true(&value)) {
            expression_explain(r, e, message);
            err = listener_tell(l, e->reason[0] == '\0' ? "Invalid" : e->reason, false, i, message);
        }
    }
    return matches && err == 0 ? policy_annotate(r, l, message) : err;
}

int kube_cel_policy_judge(const struct kube_cel_policy *policy,
                          const struct kube_cel_policy_input *input,
                          int (*found)(void *ctx, const struct kube_cel_finding *finding),
                          void *ctx)
{
    const struct policy_listener listener = {.found = found, .ctx = ctx};
    struct policy_run r;
    struct arena arena;
    BUF(message);
    int err = KVS_E_NOMEM;

    arena_init(&arena, RUN_MEMORY_MAX);
    if (run_begin(&r, policy, input, &arena)) {
        err = policy_ask(&r, &listener, &message);
    }
    arena_fini(&arena);
    return err;
}

size_t kube_cel_policy_n_mutations(const struct kube_cel_policy *policy)
{
    return policy->mutations.n;
}

int kube_cel_policy_mutation(const struct kube_cel_policy *policy,
                             size_t index,
                             const struct kube_cel_policy_input *input,
                             yyjson_mut_doc *doc,
                             yyjson_mut_val **ret_patch,
                             struct buf *message)
{
    struct policy_run r;
    struct arena arena;
    struct cel_value value;
    int err = KVS_E_NOMEM;

    arena_init(&arena, RUN_MEMORY_MAX);
    if (run_begin(&r, policy, input, &arena)) {
        err = expression_run(&r, &policy->mutations.items[index], &value, message)
                  ? mutation_to_json(&r.run, &value, doc, ret_patch, message)
                  : KVS_E_INVALID;
    }
    arena_fini(&arena);
    return message->failed ? KVS_E_NOMEM : err;
}
