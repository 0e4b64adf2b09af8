/* The systemd units: those that `keelson init` writes, and those of packaging/systemd, for people
 * who run the programs themselves. Pure; results are scratch memory. */
#ifndef CLUSTER_PLAN_UNITS_H
#define CLUSTER_PLAN_UNITS_H

#include "cluster/plan/plan.h"

enum plan_level {
    PLAN_OWN_FILES, /* a user of its own */
    PLAN_READS_ALL, /* that user, with the capability to read any file */
    PLAN_ROOT,      /* root, with the capability to open any file */
    PLAN_UNLIMITED,
};

struct plan_rights {
    enum plan_level level;
    yyjson_mut_val *writable; /* list of folders */
    yyjson_mut_val *hidden;   /* list of paths, for PLAN_READS_ALL */
};

/* `program` is a path. */
const char *plan_unit(const struct plan_process *process,
                      const char *program,
                      const struct plan_rights *rights);

/* Release 0.3.0 runs its servers as root without capabilities, and may go back to itself without
 * running any of our code. It leaves this drop-in at `path` alone, which then returns the folders
 * to root, removes itself, and creates the file `reload`. */
const char *plan_unit_way_back(const char *path, const char *reload, yyjson_mut_val *folders);

/* {PROGRAM: TEXT}, with @bindir@ for the programs' directory. A cross build cannot run this, so the
 * results are committed: test/plan/check compares or writes them. */
yyjson_mut_val *plan_packaged_units(void);

#endif
