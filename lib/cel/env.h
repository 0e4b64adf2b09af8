/* What an expression may use: functions, variables, constants and types. An environment may build
 * on another one, which stays as it is, so the common part is made once.
 *
 * Constant once the first expression has been compiled with it; then any thread. */
#ifndef CEL_ENV_H
#define CEL_ENV_H

#include "cel/function.h"
#include "cel/type.h"

enum cel_feature {
    CEL_OPTIONALS = 1 << 0, /* a.?b, a[?b], [?a], optMap and optFlatMap */
    CEL_BINDINGS = 1 << 1,  /* cel.bind(name, value, expression) */
    CEL_SAME_ITEMS =
        1 << 2, /* items of a list that is written out have one type, as members of a map */
    CEL_FREE_TESTS = 1 << 3, /* has() costs nothing by itself */
    CEL_STRICT = 1 << 4, /* constants that cannot be converted, or are no pattern, are refused */
    /* Estimates as in Kubernetes: the name of a type has the size of the first variable, the result
       of map() or filter() has that of its range, and comparing two values of a library's type
       costs 1. */
    CEL_SCHEMA_ESTIMATES = 1 << 5,
    CEL_TWO_VARIABLES = 1 << 6, /* all(i, v, ...), transformList and so on; needs cel_transforms */
    CEL_SORT_BY = 1 << 7,       /* sortBy; needs cel_lists */
};

struct cel_env;

/* `base` may be NULL, and has to live as long as the result; its features count, too. NULL if out
 * of memory. */
struct cel_env *cel_env_new(const struct cel_env *base, unsigned features);
void cel_env_free(struct cel_env *env); /* NULL is allowed */

/* The rest returns 0 or KVS_E_NOMEM. Names, types and tables are borrowed. */

/* The cost of all functions of one name. */
struct cel_cost_rule {
    const char *name;
    const struct cel_cost *cost;
};

/* Holds for libraries that are added after it, in place of what they say themselves. */
void cel_env_set_costs(struct cel_env *env, const struct cel_cost_rule *costs, size_t n);

KVS_MUST_USE int cel_env_add_library(struct cel_env *env, const struct cel_library *library);

/* Its value is at the place of its number in `variables` of a run; numbers count from 0, those of
 * the base first. */
KVS_MUST_USE int
cel_env_add_variable(struct cel_env *env, const char *name, const struct cel_type *type);

KVS_MUST_USE int cel_env_add_constant(struct cel_env *env,
                                      const char *name,
                                      const struct cel_type *type,
                                      struct cel_value value);

/* A type by its name, for `type(x) == name`. */
KVS_MUST_USE int
cel_env_add_type(struct cel_env *env, const char *name, const struct cel_type *type);

/* Names are looked up in "a.b" first, then in "a". */
void cel_env_set_container(struct cel_env *env, const char *container);

/* Without this, times are in UTC or at a fixed offset. */
void cel_env_set_zones(struct cel_env *env, cel_zone_fn zone);

/* Finds the type that `name{field: value}` constructs; NULL: none. It must have `member`. */
typedef const struct cel_type *(*cel_record_fn)(struct kvs_view name, struct arena *arena);
void cel_env_set_records(struct cel_env *env, cel_record_fn find);

#endif
