#include "kube/object/cel/policy.h"

#include <string.h>

#include "base/alloc.h"
#include "base/view.h"
#include "kube/object/cel/admission_type.h"
#include "kube/object/cel/environment.h"
#include "kube/object/cel/policy_int.h"

/* ---- compiling ------------------------------------------------------------------------------- */

static const struct cel_type *
variables_member(const struct cel_type *object, struct kvs_view name, struct arena *arena)
{
    const struct kube_cel_policy *p = container_of(object, struct kube_cel_policy, variables_type);

    (void)arena;
    for (size_t i = 0; i < p->n_compiled; i++) {
        const struct policy_expression *e = &p->variables.items[i];

        if (view_equal_str(name, e->name) && e->text[0] != '\0') {
            const struct cel_type *type = e->program == NULL ? NULL : cel_program_type(e->program);

            /* Kubernetes treats variables of these types as dyn. */
            return type == NULL || (p->is_strict && (type->kind == CEL_TYPE_OBJECT ||
                                                     type->kind == CEL_TYPE_OPTIONAL))
                       ? &cel_type_of[CEL_TYPE_DYN]
                       : type;
        }
    }
    return NULL;
}

/* A policy without paramKind has no `params` variable. NULL if out of memory. */
static struct cel_env *policy_make_env(struct kube_cel_policy *p,
                                       size_t n_variables,
                                       const struct cel_type *const *types,
                                       bool has_authorizer)
{
    const char *const names[VAR_COUNT] = {[VAR_OBJECT] = "object",
                                          [VAR_OLD_OBJECT] = "oldObject",
                                          [VAR_REQUEST] = "request",
                                          [VAR_AUTHORIZER] = "no authorizer",
                                          [VAR_NAMESPACE] = "namespaceObject",
                                          [VAR_PARAMS] =
                                              types[VAR_PARAMS] != NULL ? "params" : "no params",
                                          [VAR_VARIABLES] = "variables"};
    struct cel_env *env = p->common == NULL ? NULL : cel_env_new(p->common, 0);
    int err = env == NULL ? KVS_E_NOMEM : 0;

    for (size_t i = 0; err == 0 && i < n_variables; i++) {
        const struct cel_type *type = i == VAR_VARIABLES ? &p->variables_type : types[i];

        if (i == VAR_AUTHORIZER && has_authorizer) {
            err = kube_cel_add_authorizer(env);
        } else {
            err = cel_env_add_variable(env, names[i],
                                       type != NULL ? type : &cel_type_of[CEL_TYPE_DYN]);
        }
    }
    if (err != 0) {
        cel_env_free(env);
        return NULL;
    }
    return env;
}

/* NULL if out of memory. */
static const char *policy_text(struct kube_cel_policy *p, yyjson_mut_val *from, const char *name)
{
    struct kvs_view text = kube_json_get_str(from, name);

    return arena_strndup(&p->arena, text.len == 0 ? "" : text.data, text.len);
}

/* What an expression is for. */
enum policy_use { USE_VARIABLE, USE_CONDITION, USE_MESSAGE, USE_ANNOTATION, USE_APPLY, USE_PATCH };

static bool is_named(const struct cel_type *type, const char *name)
{
    return type->kind == CEL_TYPE_OBJECT && strcmp(type->name, name) == 0;
}

static bool
has_type(const struct kube_cel_policy *p, const struct cel_program *program, enum policy_use use)
{
    enum cel_type_kind kind = cel_program_type(program)->kind;

    if (use == USE_APPLY) {
        return is_named(cel_program_type(program), "Object");
    }
    if (use == USE_PATCH) {
        return kind == CEL_TYPE_LIST && is_named(cel_program_type(program)->params[0], "JSONPatch");
    }
    if (use == USE_VARIABLE || (kind == CEL_TYPE_DYN && !p->is_strict)) {
        return true;
    }
    return kind == (use == USE_CONDITION ? CEL_TYPE_BOOL : CEL_TYPE_STRING) ||
           (use == USE_ANNOTATION && kind == CEL_TYPE_NULL);
}

/* `ret_program` is NULL if it cannot be compiled, or its type does not suit `use`. */
static int policy_compile(struct kube_cel_policy *p,
                          const char *text,
                          enum policy_use use,
                          const struct kube_path *path,
                          struct kube_errors *errors,
                          struct cel_program **ret_program)
{
    static const char *const wanted[] = {[USE_VARIABLE] = "",
                                         [USE_CONDITION] = "bool",
                                         [USE_MESSAGE] = "string",
                                         [USE_APPLY] = "Object",
                                         [USE_PATCH] = "list(JSONPatch)",
                                         [USE_ANNOTATION] = "one of [string null_type]"};
    const struct cel_env *env = use == USE_APPLY || use == USE_PATCH ? p->mutation_env
                                : use == USE_MESSAGE && p->is_strict ? p->message_env
                                                                     : p->env;
    BUF(why);
    int err;

    buf_append_str(&why, "compilation failed: ");
    *ret_program = NULL;
    err = cel_compile(env, view_str(text), 0, ret_program, &why);
    if (err == 0 && !has_type(p, *ret_program, use)) {
        buf_clear(&why);
        buf_printf(&why, "must evaluate to %s but got ", wanted[use]);
        cel_type_print(cel_program_type(*ret_program), &why);
        cel_program_free(*ret_program);
        *ret_program = NULL;
        err = KVS_E_INVALID;
    }
    /* Validation has already reported an empty expression as missing. */
    if (err == KVS_E_INVALID && errors != NULL && (text[0] != '\0' || errors->count == 0)) {
        buf_append_u8(&why, 0);
        if (!why.failed) {
            kube_errors_invalid(errors, path, kube_bad_string(view_str(text)),
                                (const char *)why.data);
        }
    }
    return err == KVS_E_INVALID ? 0 : err;
}

static int policy_read(struct kube_cel_policy *p,
                       yyjson_mut_val *from,
                       enum policy_use use,
                       const struct kube_path *path,
                       struct kube_errors *errors,
                       struct policy_expression *e)
{
    const char *field = use == USE_ANNOTATION ? "valueExpression" : "expression";
    const struct kube_path expression = kube_path_child(path, field);
    const struct kube_path message = kube_path_child(path, "messageExpression");
    const char *explains = policy_text(p, from, "messageExpression");
    int err;

    e->name = policy_text(p, from, use == USE_ANNOTATION ? "key" : "name");
    e->text = policy_text(p, from, field);
    e->said = policy_text(p, from, "message");
    e->reason = policy_text(p, from, "reason");
    if (explains == NULL || e->name == NULL || e->text == NULL || e->said == NULL ||
        e->reason == NULL) {
        return KVS_E_NOMEM;
    }
    err = policy_compile(p, e->text, use, &expression, errors, &e->program);
    if (err == 0 && explains[0] != '\0') {
        err = policy_compile(p, explains, USE_MESSAGE, &message, errors, &e->message);
    }
    return err;
}

static int policy_read_mutation(struct kube_cel_policy *p,
                                yyjson_mut_val *from,
                                const struct kube_path *path,
                                struct kube_errors *errors,
                                struct policy_expression *e)
{
    bool is_patch = kube_json_is(from, "patchType", "JSONPatch");
    const char *field = is_patch ? "jsonPatch" : "applyConfiguration";
    const struct kube_path at = kube_path_child(path, field);

    if (p->mutation_env == NULL) {
        p->mutation_env = mutation_env_new(p->env);
    }
    return p->mutation_env == NULL ? KVS_E_NOMEM
                                   : policy_read(p, kube_json_get(from, field),
                                                 is_patch ? USE_PATCH : USE_APPLY, &at, errors, e);
}

static int policy_read_list(struct kube_cel_policy *p,
                            yyjson_mut_val *spec,
                            const struct kube_path *spec_path,
                            const char *name,
                            struct kube_errors *errors,
                            struct policy_list *ret_list)
{
    const struct kube_path path = kube_path_child(spec_path, name);
    enum policy_use use = ret_list == &p->variables     ? USE_VARIABLE
                          : ret_list == &p->annotations ? USE_ANNOTATION
                                                        : USE_CONDITION;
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
        struct policy_expression *e = &ret_list->items[ret_list->n++];

        err = ret_list == &p->mutations ? policy_read_mutation(p, from, &at, errors, e)
                                        : policy_read(p, from, use, &at, errors, e);
        p->n_compiled = p->variables.n;
    }
    return err;
}

/* NULL if out of memory. */
static struct kube_cel_policy *
policy_open(size_t n_variables, const struct cel_type *const *types, bool is_strict, unsigned minor)
{
    struct kube_cel_policy *p = kvs_calloc(1, sizeof *p);

    if (p == NULL) {
        return NULL;
    }
    arena_init(&p->arena, 0);
    p->variables_type = (struct cel_type){
        .kind = CEL_TYPE_OBJECT, .name = "kubernetes.variables", .member = variables_member};
    p->is_strict = is_strict;
    p->common = is_strict                    ? kube_cel_env_new_strict(minor)
                : types[VAR_REQUEST] != NULL ? kube_cel_env_new()
                                             : kube_cel_env_new_untyped();
    p->env = policy_make_env(p, n_variables, types, true);
    p->message_env = is_strict ? policy_make_env(p, n_variables, types, false) : NULL;
    if (p->env == NULL || (is_strict && p->message_env == NULL)) {
        kube_cel_policy_free(p);
        return NULL;
    }
    return p;
}

int policy_new_typed(yyjson_mut_val *spec,
                     const struct cel_type *const *types,
                     struct kube_cel_policy **ret_policy)
{
    struct kube_cel_policy *p = policy_open(VAR_COUNT, types, false, 0);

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
                        unsigned minor,
                        struct kube_errors *errors,
                        struct kube_cel_policy **ret_policy)
{
    const struct cel_type *types[VAR_COUNT] = {NULL};
    struct kube_cel_policy *p;
    int err;

    if (kube_json_is_set(kube_json_get(spec, "paramKind"))) {
        types[VAR_PARAMS] = &cel_type_of[CEL_TYPE_DYN];
    }
    if (errors != NULL) {
        types[VAR_REQUEST] = kube_cel_request_type();
        types[VAR_NAMESPACE] = kube_cel_namespace_type();
    }
    p = policy_open(is_webhook ? VAR_WEBHOOK_COUNT : VAR_COUNT, types, errors != NULL, minor);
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
    if (err == 0 && !is_webhook) {
        err = policy_read_list(p, spec, path, "auditAnnotations", errors, &p->annotations);
    }
    if (err == 0 && !is_webhook) {
        err = policy_read_list(p, spec, path, "mutations", errors, &p->mutations);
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
    return list_asks(&p->conditions) || list_asks(&p->variables) || list_asks(&p->validations) ||
           list_asks(&p->annotations) || list_asks(&p->mutations);
}

void kube_cel_policy_free(struct kube_cel_policy *p)
{
    if (p == NULL) {
        return;
    }
    list_free(&p->conditions);
    list_free(&p->variables);
    list_free(&p->validations);
    list_free(&p->annotations);
    list_free(&p->mutations);
    cel_env_free(p->mutation_env);
    cel_env_free(p->env);
    cel_env_free(p->message_env);
    cel_env_free(p->common);
    arena_fini(&p->arena);
    kvs_free(p);
}
