#include "cel/env.h"

#include "base/alloc.h"
#include "base/view.h"
#include "cel/env_int.h"
#include "cel/signature_int.h"
#include "kvstore/err.h"

struct cel_env *cel_env_new(const struct cel_env *base, unsigned features)
{
    struct cel_env *env = kvs_calloc(1, sizeof *env);

    if (env == NULL) {
        return NULL;
    }
    env->base = base;
    env->features = features;
    env->container = "";
    if (base != NULL) {
        env->features |= base->features;
        env->container = base->container;
        env->zone = base->zone;
        env->find_record = base->find_record;
        env->n_variables = base->n_variables;
    }
    return env;
}

void cel_env_free(struct cel_env *env)
{
    if (env != NULL) {
        arena_fini(&env->arena);
        kvs_free(env);
    }
}

void cel_env_set_container(struct cel_env *env, const char *container)
{
    env->container = container;
}

void cel_env_set_zones(struct cel_env *env, cel_zone_fn zone)
{
    env->zone = zone;
}

void cel_env_set_records(struct cel_env *env, cel_record_fn find)
{
    env->find_record = find;
}

/* ---- functions ---- */

static size_t bucket(struct kvs_view name)
{
    const unsigned char *at = name.data;
    size_t hash = name.len;

    for (size_t i = 0; i < name.len; i++) {
        hash = hash * 31 + at[i];
    }
    return hash % ENV_BUCKETS;
}

void cel_env_set_costs(struct cel_env *env, const struct cel_cost_rule *costs, size_t n)
{
    env->costs = costs;
    env->n_costs = n;
}

static const struct cel_cost *cost_of(const struct cel_env *env, const struct overload *o)
{
    for (size_t i = 0; i < env->n_costs; i++) {
        if (view_equal_str(o->name, env->costs[i].name)) {
            return env->costs[i].cost;
        }
    }
    return o->function->cost;
}

int cel_env_add_library(struct cel_env *env, const struct cel_library *library)
{
    for (size_t i = 0; i < library->n_functions; i++) {
        struct overload *o = signature_read(&library->functions[i], &env->arena);
        struct overload **at;

        if (o == NULL) {
            return KVS_E_NOMEM;
        }
        o->cost = cost_of(env, o);
        at = &env->overloads[bucket(o->name)];
        while (*at != NULL) {
            at = &(*at)->next;
        }
        *at = o;
    }
    return 0;
}

const struct overload *env_next_overload(struct overload_walk *walk)
{
    const struct overload *o = walk->at == NULL ? NULL : walk->at->next;
    size_t index = bucket(walk->name);

    if (walk->at == NULL && walk->env != NULL) {
        o = walk->env->overloads[index];
    }
    while (walk->env != NULL) {
        for (; o != NULL; o = o->next) {
            if (view_equal(o->name, walk->name)) {
                walk->at = o;
                return o;
            }
        }
        walk->env = walk->env->base;
        o = walk->env == NULL ? NULL : walk->env->overloads[index];
    }
    return NULL;
}

/* ---- names ---- */

static struct env_name *add_name(struct cel_env *env, const char *name, const struct cel_type *type)
{
    struct env_name *n = arena_calloc(&env->arena, 1, sizeof *n);

    if (n != NULL) {
        n->name = view_str(name);
        n->type = type;
        n->next = env->names;
        env->names = n;
    }
    return n;
}

int cel_env_add_variable(struct cel_env *env, const char *name, const struct cel_type *type)
{
    struct env_name *n = type == NULL ? NULL : add_name(env, name, type);

    if (n == NULL) {
        return KVS_E_NOMEM;
    }
    n->slot = env->n_variables++;
    return 0;
}

int cel_env_add_constant(struct cel_env *env,
                         const char *name,
                         const struct cel_type *type,
                         struct cel_value value)
{
    struct env_name *n = type == NULL ? NULL : add_name(env, name, type);

    if (n == NULL) {
        return KVS_E_NOMEM;
    }
    n->is_constant = true;
    n->value = value;
    return 0;
}

int cel_env_add_type(struct cel_env *env, const char *name, const struct cel_type *type)
{
    return cel_env_add_constant(env, name, cel_type_make(&env->arena, CEL_TYPE_TYPE, type),
                                cel_type_value(name));
}

const struct env_name *env_find_name(const struct cel_env *env, struct kvs_view name)
{
    for (; env != NULL; env = env->base) {
        for (const struct env_name *n = env->names; n != NULL; n = n->next) {
            if (view_equal(n->name, name)) {
                return n;
            }
        }
    }
    return NULL;
}
