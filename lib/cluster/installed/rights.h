/* The least rights with which a server can use the files that its flags name. The user's files are
 * never changed. Nothing that a server can write has a say, or it could raise its own rights. */
#ifndef CLUSTER_INSTALLED_RIGHTS_H
#define CLUSTER_INSTALLED_RIGHTS_H

#include "cluster/installed/host_plan.h"
#include "cluster/plan/units.h"

struct rights {
    struct plan_rights unit;
    yyjson_mut_val *folders; /* ours that it writes; grants.h makes them its own */
    const char *obstacle;    /* why it has more than PLAN_OWN_FILES, and the remedy; else NULL */
};

struct rights rights_of(const struct plan_process *process);
/* Appends the obstacles of all servers to a list. */
void rights_explain(const struct host *h, yyjson_mut_val *notes);

#endif
