/* What webhook configurations and admission policies have in common: which requests they are for.
 */
#ifndef KUBE_STRATEGY_ADMISSION_H
#define KUBE_STRATEGY_ADMISSION_H

#include "kube/object/kinds/check.h"

/* An item of "rules": operations, groups, versions, resources, scope. */
void check_admission_rule(const struct check *rule, void *ctx);

/* "matchConditions": expressions with names. What they say is not judged here. */
void check_match_conditions(const struct check *c);

/* A selector member of labels; with `any_values` their values are not looked at. */
void check_selector(const struct check *c, const char *name, bool any_values);

#endif
