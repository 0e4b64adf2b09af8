/* Which overloads of a function a call may mean. */
#include <string.h>

#include "base/view.h"
#include "cel/check_int.h"
#include "cel/pattern_int.h"
#include "kvstore/err.h"

struct call {
    struct kvs_view name;
    bool has_target;
    size_t n_args; /* with the target */
    const struct cel_type *types[CEL_ARGS_MAX];
};

/* True if the name is that of a function, in any container. */
static bool find_function(struct checker *c, struct kvs_view name, struct kvs_view *ret_name)
{
    for (size_t n = 0; check_candidate(c, name, n, ret_name); n++) {
        struct overload_walk walk = {.env = c->env, .name = *ret_name};

        if (env_next_overload(&walk) != NULL) {
            return true;
        }
    }
    return false;
}

/* The target becomes the first argument, or part of the function's name: `math.abs(x)`. False, with
 * the reason reported, if there is no such function. */
static bool resolve_name(struct checker *c, struct node *node, struct call *call)
{
    struct node *target = node->u.call.target;
    struct kvs_view path =
        target == NULL ? node->u.call.name : check_path(c, target, node->u.call.name);
    struct node **args;

    if (path.len > 0 && find_function(c, path, &call->name)) {
        node->u.call.target = NULL;
        return true;
    }
    if (target == NULL) {
        return false;
    }
    args = arena_alloc(c->arena, (node->u.call.n_args + 1) * sizeof(struct node *));
    if (args == NULL) {
        c->vars.no_memory = true;
        return false;
    }
    args[0] = target;
    if (node->u.call.n_args > 0) {
        memcpy(args + 1, node->u.call.args, node->u.call.n_args * sizeof(struct node *));
    }
    node->u.call.args = args;
    node->u.call.n_args++;
    node->u.call.target = NULL;
    call->has_target = true;
    return find_function(c, node->u.call.name, &call->name);
}

/* The result of an overload if the arguments fit, else NULL. */
static const struct cel_type *
try_overload(struct checker *c, const struct call *call, const struct overload *o)
{
    const struct cel_type *letters[4];
    const struct cel_type *wanted[CEL_ARGS_MAX];

    if (o->has_target != call->has_target || o->n_args != call->n_args) {
        return NULL;
    }
    if (c->is_untyped) {
        return &cel_type_of[CEL_TYPE_DYN];
    }
    for (unsigned i = 0; i < o->n_params; i++) {
        letters[i] = vars_new(&c->vars);
    }
    for (size_t i = 0; i < o->n_args; i++) {
        wanted[i] = vars_instantiate(&c->vars, o->args[i], letters);
    }
    if (!vars_fit_all(&c->vars, call->types, wanted, o->n_args)) {
        return NULL;
    }
    return vars_resolve(&c->vars, vars_instantiate(&c->vars, o->result, letters), false);
}

/* All overloads that fit: which one it is may only be known when it runs. */
static const struct cel_type *choose(struct checker *c, struct node *node, const struct call *call)
{
    struct overload_walk walk = {.env = c->env, .name = call->name};
    const struct cel_type *result = NULL;
    const struct overload *fits[64];
    size_t n = 0;

    for (const struct overload *o = env_next_overload(&walk); o != NULL && n < ARRAY_LEN(fits);
         o = env_next_overload(&walk)) {
        const struct cel_type *type = try_overload(c, call, o);

        if (type == NULL) {
            continue;
        }
        fits[n++] = o;
        if (result == NULL) {
            result = type;
        } else if (result->kind != CEL_TYPE_DYN && !type_same(result, type)) {
            result = &cel_type_of[CEL_TYPE_DYN];
        }
    }
    node->u.call.overloads = arena_alloc(c->arena, (n + 1) * sizeof(const struct overload *));
    if (node->u.call.overloads == NULL) {
        c->vars.no_memory = true;
        return &cel_type_of[CEL_TYPE_DYN];
    }
    if (n > 0) {
        memcpy(node->u.call.overloads, fits, n * sizeof(const struct overload *));
    }
    node->u.call.n_overloads = n;
    return result;
}

static const struct cel_type *unknown_function(struct checker *c, struct node *node)
{
    struct kvs_view name = node->u.call.name;

    if (c->is_untyped || c->vars.no_memory) {
        return &cel_type_of[CEL_TYPE_DYN];
    }
    source_error(c->source, node->at, "undeclared reference to '%.*s' (in container '%s')",
                 (int)name.len, (const char *)name.data, c->env->container);
    return &cel_type_of[CEL_TYPE_ERROR];
}

static const struct cel_type *
no_overload(struct checker *c, struct node *node, const struct call *call)
{
    BUF(text);

    if (c->is_untyped || c->vars.no_memory) {
        return &cel_type_of[CEL_TYPE_DYN];
    }
    for (size_t i = 0; i < node->u.call.n_args; i++) {
        if (i == 0 && !call->has_target) {
            buf_append_str(&text, "(");
        } else if (i > (call->has_target ? 1 : 0)) {
            buf_append_str(&text, ", ");
        }
        cel_type_print(vars_resolve(&c->vars, node->u.call.args[i]->type, true), &text);
        if (i == 0 && call->has_target) {
            buf_append_str(&text, ".(");
        }
    }
    buf_append_str(&text, node->u.call.n_args == 0 ? "()" : ")");
    source_error(c->source, node->at, "found no matching overload for '%.*s' applied to '%.*s'",
                 (int)call->name.len, (const char *)call->name.data, (int)text.len,
                 text.data == NULL ? "" : (char *)text.data);
    return &cel_type_of[CEL_TYPE_ERROR];
}

/* `a in ['b', 'c']`: what does not change is looked up at once. */
static bool is_in_constant(const struct node *node)
{
    const struct node *list = node->u.call.n_args == 2 ? node->u.call.args[1] : NULL;

    return list != NULL && list->kind == NODE_CONST && list->u.constant.kind == CEL_LIST &&
           list->u.constant.u.ref.class->len(&list->u.constant) > 0 &&
           view_equal_str(node->u.call.name, "@in");
}

static bool takes_mixed(const struct checker *c, struct kvs_view name)
{
    struct overload_walk walk = {.env = c->env, .name = name};
    const struct overload *o = env_next_overload(&walk);

    return o != NULL && (o->function->flags & CEL_MIXED_ITEMS) != 0;
}

/* A constant pattern is compiled once. What is wrong with it is said now if the environment is
 * strict, else when it runs. */
static void keep_pattern(struct checker *c, const struct node *node)
{
    const struct node *arg = node->u.call.n_args > 1 ? node->u.call.args[1] : NULL;
    BUF(why);
    int err;

    if (node->u.call.n_overloads == 0 || arg == NULL || arg->kind != NODE_CONST ||
        arg->u.constant.kind != CEL_STRING ||
        (node->u.call.overloads[0]->function->flags & CEL_HAS_PATTERN) == 0) {
        return;
    }
    err = pattern_keep(c->patterns, c->arena, arg->u.constant.u.text, &why);
    if (err == KVS_E_NOMEM) {
        c->vars.no_memory = true;
    } else if (err != 0 && (c->env->features & CEL_STRICT) != 0) {
        check_refuse_constant(c, node, arg, buf_view(&why));
    }
}

const struct cel_type *check_call(struct checker *c, struct node *node)
{
    struct call call = {0};
    const struct cel_type *result = NULL;
    bool is_mixed = takes_mixed(c, node->u.call.name);
    bool is_known;

    c->n_mixed += is_mixed;
    for (size_t i = 0; i < node->u.call.n_args; i++) {
        check_node(c, node->u.call.args[i]);
    }
    c->n_mixed -= is_mixed;
    is_known = resolve_name(c, node, &call);
    if (call.has_target) {
        check_node(c, node->u.call.args[0]);
    }
    if (!is_known) {
        return unknown_function(c, node);
    }
    call.n_args = node->u.call.n_args;
    if (call.n_args <= CEL_ARGS_MAX) {
        for (size_t i = 0; i < call.n_args; i++) {
            call.types[i] = node->u.call.args[i]->type;
        }
        result = choose(c, node, &call);
    }
    node->u.call.name = call.name;
    node->u.call.is_free = is_in_constant(node);
    keep_pattern(c, node);
    return result == NULL ? no_overload(c, node, &call) : result;
}
