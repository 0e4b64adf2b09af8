/* The least rights with which a server can use the files that its flags name. The user's files are
 * never changed. Nothing that a server can write has a say, or it could raise its own rights. */
#ifndef CLUSTER_INSTALLED_RIGHTS_H
#define CLUSTER_INSTALLED_RIGHTS_H

#include "cluster/installed/services/host_plan.h"
#include "cluster/plan/units.h"

struct rights {
    struct plan_rights unit;
    yyjson_mut_val *folders; /* ours that it writes; grants.h makes them its own */
    const char *cause;       /* why it has more than PLAN_OWN_FILES; else NULL */
    const char *remedy;
};

struct rights rights_of(const struct plan_process *process);
/* Cause and remedy as a message; NULL if there is none. */
const char *rights_obstacle(enum component_id id, const struct rights *rights);
/* A path that the running server's unit hides, but that has been created or replaced since it
 * started; NULL if there is none. */
const char *rights_exposed(enum component_id id);
/* Appends the obstacles of all servers to a list, or that a server has other rights by now than it
 * needs. Missing rights go to `findings` instead, unless that is NULL. */
void rights_explain(const struct host *h, yyjson_mut_val *notes, yyjson_mut_val *findings);

#endif
