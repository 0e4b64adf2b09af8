/* The state of a member, as the settings of a plan. */
#ifndef CLUSTER_INSTALLED_HOST_PLAN_H
#define CLUSTER_INSTALLED_HOST_PLAN_H

#include "cluster/installed/state/state.h"
#include "cluster/plan/plan.h"

/* Without the keys and the registries' passwords, which only generated_write needs. */
struct plan_settings host_plan_settings(const struct host *h);
struct plan_process host_plan_process(const struct host *h, enum component_id id);
bool component_runs_on(enum component_id id, const struct host *h);

#endif
