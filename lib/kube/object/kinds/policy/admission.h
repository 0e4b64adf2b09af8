/* Validation shared by webhook configurations and admission policies: which requests they match. */
#ifndef KUBE_STRATEGY_ADMISSION_H
#define KUBE_STRATEGY_ADMISSION_H

#include "kube/object/kinds/check.h"

/* An item of "rules": operations, groups, versions, resources, scope. */
void check_admission_rule(const struct check *rule, void *ctx);

/* "matchConditions": named expressions. They are not compiled here. */
void check_match_conditions(const struct check *c);

/* A label selector; with `any_values`, label values are not checked. */
void check_selector(const struct check *c, const char *name, bool any_values);

#endif
