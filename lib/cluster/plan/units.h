/* The systemd units: those that `keelson init` writes, and those of packaging/systemd, for people
 * who run the programs themselves. Pure; results are scratch memory. */
#ifndef CLUSTER_PLAN_UNITS_H
#define CLUSTER_PLAN_UNITS_H

#include "cluster/plan/plan.h"

/* `program` is a path. */
const char *plan_unit(const struct plan_process *process, const char *program);

/* {PROGRAM: TEXT}, with @bindir@ for the programs' directory. A cross build cannot run this, so the
 * results are committed: test/plan/check compares or writes them. */
yyjson_mut_val *plan_packaged_units(void);

#endif
