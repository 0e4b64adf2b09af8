#include "kube/cel/policy.h"

#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/cel/environment.h"
#include "kube/cel/policy_int.h"

/* ---- compiling ------------------------------------------------------------------------------- */

static const struct cel_type *
variables_member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    const struct kube_cel_policy *p = container_of(object, struct kube_cel_policy, variables_type);

    (void)arena;
    for (size_t i = 0; i < p->n_compiled; i++) {
        const struct policy_expression *e = &p->variables.items[i];

        if (view_equal_str(name, e->name)) {
            return e->program == NULL ? &cel_type_of[CEL_TYPE_DYN] : cel_program_type(e->program);
        }
    }
    return NULL;
}

/* A policy without paramKind has no parameters to name. */
static int
policy_make_env(struct kube_cel_policy *p, size_t n_variables, const struct cel_type *const *types)
{
    bool has_params = types[VAR_PARAMS] != NULL;
    const char *const names[VAR_COUNT] = {
        "object",          "oldObject", "request", NULL, has_params ? "params" : "no params",
        "namespaceObject", "variables"};
    int err = 0;

    p->common = kube_cel_env_new();
    p->env = p->common == NULL ? NULL : cel_env_new(p->common, 0);
    if (p->env == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; err == 0 && i < n_variables; i++) {
        const struct cel_type *type = i == VAR_VARIABLES ? &p->variables_type : types[i];

        if (i == VAR_AUTHORIZER) {
            err = kube_cel_add_authorizer(p->env);
        } else {
            err = cel_env_add_variable(p->env, names[i],
                                       type != NULL ? type : &cel_type_of[CEL_TYPE_DYN]);
        }
    }
    return err;
}

/* NULL if there is no memory. */
static const char *policy_text(struct kube_cel_policy *p, yyjson_mut_val *from, const char *name)
{
    struct kvs_view text = kube_json_get_str(from, name);

    return arena_strndup(&p->arena, text.len == 0 ? "" : text.data, text.len);
}

/* Types that are only known at run time are all right. */
static bool has_type(const struct cel_program *program, enum cel_type_kind kind)
{
    const struct cel_type *type = cel_program_type(program);

    return kind == CEL_TYPE_DYN || type->kind == kind || type->kind == CEL_TYPE_DYN;
}

/* `ret_program` is NULL if it cannot be compiled, or is of another type than `kind`. */
static int policy_compile(struct kube_cel_policy *p,
                          const char *text,
                          enum cel_type_kind kind,
                          const struct kube_path *path,
                          struct kube_errors *errors,
                          struct cel_program **ret_program)
{
    struct buf why;
    int err;

    buf_init(&why);
    buf_append_str(&why, "compilation failed: ");
    *ret_program = NULL;
    err = cel_compile(p->env, view_str(text), 0, ret_program, &why);
    if (err == 0 && !has_type(*ret_program, kind)) {
        buf_clear(&why);
        buf_append_str(&why, "must evaluate to ");
        cel_type_print(&cel_type_of[kind], &why);
        cel_program_free(*ret_program);
        *ret_program = NULL;
        err = KVS_E_INVALID;
    }
    if (err == KVS_E_INVALID && errors != NULL) {
        buf_append_u8(&why, 0);
        if (!why.failed) {
            kube_errors_invalid(errors, path, kube_bad_string(view_str(text)),
                                (const char *)why.data);
        }
    }
    buf_fini(&why);
    return err == KVS_E_INVALID ? 0 : err;
}

static int policy_read(struct kube_cel_policy *p,
                       yyjson_mut_val *from,
                       enum cel_type_kind kind,
                       const struct kube_path *path,
                       struct kube_errors *errors,
                       struct policy_expression *e)
{
    const struct kube_path expression = kube_path_child(path, "expression");
    const struct kube_path message = kube_path_child(path, "messageExpression");
    const char *explains = policy_text(p, from, "messageExpression");
    int err;

    e->name = policy_text(p, from, "name");
    e->text = policy_text(p, from, "expression");
    e->said = policy_text(p, from, "message");
    e->reason = policy_text(p, from, "reason");
    if (explains == NULL || e->name == NULL || e->text == NULL || e->said == NULL ||
        e->reason == NULL) {
        return KVS_E_NOMEM;
    }
    err = policy_compile(p, e->text, kind, &expression, errors, &e->program);
    if (err == 0 && explains[0] != '\0') {
        err = policy_compile(p, explains, CEL_TYPE_STRING, &message, errors, &e->message);
    }
    return err;
}

static int policy_read_list(struct kube_cel_policy *p,
                            yyjson_mut_val *spec,
                            const struct kube_path *spec_path,
                            const char *name,
                            struct kube_errors *errors,
                            struct policy_list *ret_list)
{
    const struct kube_path path = kube_path_child(spec_path, name);
    yyjson_mut_val *list = kube_json_get(spec, name);
    yyjson_mut_arr_iter it = yyjson_mut_arr_iter_with(list);
    yyjson_mut_val *from;
    int err = 0;

    ret_list->items =
        arena_calloc(&p->arena, yyjson_mut_arr_size(list) + 1, sizeof *ret_list->items);
    if (ret_list->items == NULL) {
        return KVS_E_NOMEM;
    }
    while (err == 0 && (from = yyjson_mut_arr_iter_next(&it)) != NULL) {
        const struct kube_path at = kube_path_index(&path, ret_list->n);

        err = policy_read(p, from, ret_list == &p->variables ? CEL_TYPE_DYN : CEL_TYPE_BOOL, &at,
                          errors, &ret_list->items[ret_list->n++]);
        p->n_compiled = p->variables.n;
    }
    return err;
}

/* NULL if there is no memory. */
static struct kube_cel_policy *policy_open(size_t n_variables, const struct cel_type *const *types)
{
    struct kube_cel_policy *p = kvs_calloc(1, sizeof *p);

    if (p == NULL) {
        return NULL;
    }
    arena_init(&p->arena, 0);
    p->variables_type = (struct cel_type){
        .kind = CEL_TYPE_OBJECT, .name = "kubernetes.variables", .member = variables_member};
    if (policy_make_env(p, n_variables, types) != 0) {
        kube_cel_policy_free(p);
        return NULL;
    }
    return p;
}

int policy_new_typed(yyjson_mut_val *spec,
                     const struct cel_type *const *types,
                     struct kube_cel_policy **ret_policy)
{
    struct kube_cel_policy *p = policy_open(VAR_COUNT, types);

    if (p == NULL || policy_read_list(p, spec, NULL, "variables", NULL, &p->variables) != 0) {
        kube_cel_policy_free(p);
        return KVS_E_NOMEM;
    }
    *ret_policy = p;
    return 0;
}

int kube_cel_policy_new(yyjson_mut_val *spec,
                        const struct kube_path *path,
                        bool is_webhook,
                        struct kube_errors *errors,
                        struct kube_cel_policy **ret_policy)
{
    const struct cel_type *types[VAR_COUNT] = {NULL};
    struct kube_cel_policy *p;
    int err;

    if (kube_json_is_set(kube_json_get(spec, "paramKind"))) {
        types[VAR_PARAMS] = &cel_type_of[CEL_TYPE_DYN];
    }
    p = policy_open(is_webhook ? VAR_WEBHOOK_COUNT : VAR_COUNT, types);
    if (p == NULL) {
        return KVS_E_NOMEM;
    }
    err = policy_read_list(p, spec, path, "matchConditions", errors, &p->conditions);
    if (err == 0 && !is_webhook) {
        err = policy_read_list(p, spec, path, "variables", errors, &p->variables);
    }
    if (err == 0 && !is_webhook) {
        err = policy_read_list(p, spec, path, "validations", errors, &p->validations);
    }
    if (err != 0) {
        kube_cel_policy_free(p);
        return err;
    }
    *ret_policy = p;
    return 0;
}

static void list_free(struct policy_list *list)
{
    for (size_t i = 0; i < list->n; i++) {
        cel_program_free(list->items[i].program);
        cel_program_free(list->items[i].message);
    }
}

static bool list_asks(const struct policy_list *list)
{
    for (size_t i = 0; i < list->n; i++) {
        const struct policy_expression *e = &list->items[i];

        if ((e->program != NULL && cel_program_uses(e->program, VAR_AUTHORIZER)) ||
            (e->message != NULL && cel_program_uses(e->message, VAR_AUTHORIZER))) {
            return true;
        }
    }
    return false;
}

bool kube_cel_policy_asks(const struct kube_cel_policy *p)
{
    return list_asks(&p->conditions) || list_asks(&p->variables) || list_asks(&p->validations);
}

void kube_cel_policy_free(struct kube_cel_policy *p)
{
    if (p == NULL) {
        return;
    }
    list_free(&p->conditions);
    list_free(&p->variables);
    list_free(&p->validations);
    cel_env_free(p->env);
    cel_env_free(p->common);
    arena_fini(&p->arena);
    kvs_free(p);
}
