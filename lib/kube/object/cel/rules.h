/* Validation rules of custom resources: the x-kubernetes-validations of their schema. */
#ifndef KUBE_CEL_RULES_H
#define KUBE_CEL_RULES_H

#include "kube/object/custom/structural.h"
#include "kube/object/meta/field_error.h"

struct kube_cel_rules;

/* Compiles the rules of a schema and its subschemas. Rules that are invalid or may cost too much
 * are reported in `errors` (may be NULL), with their paths below `path`, the schema's path.
 * `ret_rules` is NULL if there are no rules. Otherwise it is usable even after errors: an invalid
 * rule then fails for every object. Rules run as in Kubernetes 1.`minor`, and with `errors` may use
 * only what that accepts. Borrows `schema` for its lifetime. KVS_E_NOMEM. Any thread. */
KVS_MUST_USE int kube_cel_rules_new(const struct kube_structural *schema,
                                    const struct kube_path *path,
                                    unsigned minor,
                                    struct kube_errors *errors,
                                    struct kube_cel_rules **ret_rules);
void kube_cel_rules_free(struct kube_cel_rules *rules); /* NULL is allowed */

/* Adds the rules that an object breaks to `errors`. `old` is its previous state, NULL for a new
 * object; transition rules run only for values that can be found in it. Rules that an unchanged
 * value breaks are added to `unchanged` instead, which may be NULL or `errors`. Any number of
 * threads at a time. */
void kube_cel_rules_check(const struct kube_cel_rules *rules,
                          yyjson_mut_val *object,
                          yyjson_mut_val *old,
                          struct kube_errors *errors,
                          struct kube_errors *unchanged);

/* Likewise, but gives up at a cost of `cost_max`, which is below the limit of one rule. It then
 * returns false, and `errors` must be ignored. */
bool kube_cel_rules_try(const struct kube_cel_rules *rules,
                        yyjson_mut_val *object,
                        yyjson_mut_val *old,
                        uint64_t cost_max,
                        struct kube_errors *errors,
                        struct kube_errors *unchanged);

/* Adds the rules that the schema's own defaults break, below `path`, which is the schema's. Takes
 * the cost from `budget`; running out of it is an error. */
void kube_cel_rules_check_defaults(const struct kube_cel_rules *rules,
                                   const struct kube_path *path,
                                   uint64_t *budget,
                                   struct kube_errors *errors);

#endif
