/* A compiled policy, shared by compilation and evaluation. */
#ifndef KUBE_CEL_POLICY_INT_H
#define KUBE_CEL_POLICY_INT_H

#include "base/arena.h"
#include "cel/program.h"
#include "kube/object/cel/policy.h"

/* In the order of the run's variables. */
enum policy_variable {
    VAR_OBJECT,
    VAR_OLD_OBJECT,
    VAR_REQUEST,
    VAR_AUTHORIZER,
    VAR_NAMESPACE,
    VAR_WEBHOOK_COUNT, /* webhooks have no more */
    VAR_PARAMS = VAR_WEBHOOK_COUNT,
    VAR_VARIABLES,
    VAR_COUNT,
};

struct policy_expression {
    const char *name; /* of a variable, or the key of an annotation */
    const char *text;
    const char *said;            /* message; "": none */
    const char *reason;          /* "": none */
    struct cel_program *program; /* NULL: it cannot be compiled */
    struct cel_program *message; /* messageExpression; NULL: none */
};

struct policy_list {
    struct policy_expression *items;
    size_t n;
};

struct kube_cel_policy {
    struct arena arena;
    struct cel_type variables_type; /* its members are those of `variables` that are compiled */
    size_t n_compiled;
    struct cel_env *common;
    struct cel_env *env;
    struct cel_env *message_env; /* of messageExpressions, if `is_strict`: without authorizer */
    bool is_strict;              /* it is being submitted, and will not run */
    struct policy_list conditions;
    struct policy_list variables;
    struct policy_list validations;
    struct policy_list annotations;
    struct policy_list mutations;
    struct cel_env *mutation_env; /* NULL without mutations */
};

/* A policy with only its variables compiled; other expressions can be compiled in its `env`.
 * `types` are those of the run's variables, and are borrowed. A NULL type is dyn, except that
 * `params` is then not declared. KVS_E_NOMEM. */
KVS_MUST_USE int policy_new_typed(yyjson_mut_val *spec,
                                  const struct cel_type *const *types,
                                  struct kube_cel_policy **ret_policy);

/* Adds the types Object and JSONPatch, and jsonpatch.escapeKey. NULL if out of memory. */
struct cel_env *mutation_env_new(const struct cel_env *base);

/* The result of a mutation as JSON. KVS_E_INVALID with the reason in `why`. */
KVS_MUST_USE int mutation_to_json(struct cel_run *run,
                                  const struct cel_value *value,
                                  yyjson_mut_doc *doc,
                                  yyjson_mut_val **ret_patch,
                                  struct buf *why);

#endif
