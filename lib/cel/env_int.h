/* What an environment holds, for the checker and the evaluator. */
#ifndef CEL_ENV_INT_H
#define CEL_ENV_INT_H

#include "cel/env.h"

/* A function's signature, read once. */
struct overload {
    const struct cel_function *function;
    const struct cel_cost *cost; /* the function's, or what the environment has in its place */
    struct kvs_view name;
    bool has_target;
    uint8_t n_args;                    /* with the target */
    enum cel_kind kinds[CEL_ARGS_MAX]; /* what arguments have to be; CEL_KIND_COUNT: anything */
    const struct cel_type *args[CEL_ARGS_MAX];
    const struct cel_type *result;
    unsigned n_params; /* its letters: A, B */
    struct overload *next;
};

struct env_name {
    struct kvs_view name;
    const struct cel_type *type;
    bool is_constant;
    struct cel_value value; /* of a constant */
    uint32_t slot;          /* of a variable */
    struct env_name *next;
};

enum { ENV_BUCKETS = 128 };

struct cel_env {
    const struct cel_env *base;
    unsigned features;
    const char *container;
    cel_zone_fn zone;
    cel_record_fn find_record;
    uint32_t n_variables;
    const struct cel_cost_rule *costs;
    size_t n_costs;
    struct env_name *names;
    struct overload *overloads[ENV_BUCKETS]; /* by name, in the order of the tables */
    struct arena arena;
};

/* NULL if there is none of exactly that name. */
const struct env_name *env_find_name(const struct cel_env *env, struct kvs_view name);

/* The overloads of exactly one name, one after the other. */
struct overload_walk {
    const struct cel_env *env;
    struct kvs_view name;
    const struct overload *at;
};

/* NULL at the end. */
const struct overload *env_next_overload(struct overload_walk *walk);

#endif
