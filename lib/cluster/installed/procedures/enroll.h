/* The steps that `init`, `join`, `restore`, `recover` and `migrate` share. */
#ifndef CLUSTER_INSTALLED_ENROLL_H
#define CLUSTER_INSTALLED_ENROLL_H

#include "cluster/installed/procedures/steps.h"

/* Takes the machine's lock and loads its state, or starts a new one without a cluster. Refuses a
 * machine on which another command is unfinished. */
bool enroll_open(struct host *h, const char *command, bool is_server);

/* Whether the machine can become a member with the state in memory. */
extern const struct step enroll_checks[];
/* Saves that state and copies the programs. `reset` can undo all that follows. */
extern const struct step enroll_begin[];
/* Writes certificates, files and units, and has the components check them. Starts nothing. */
extern const struct step enroll_configure[];
/* Starts the store and API server of a cluster's first server, and publishes its state. */
extern const struct step enroll_first_server[];
/* Starts the remaining components, and waits until the node is Ready. */
extern const struct step enroll_node[];
/* Records that the command has succeeded. */
extern const struct step enroll_end[];

/* Flags that make the revision of this snapshot jump ahead, so that clients that have seen later
 * changes list everything again. */
#define ENROLL_JUMP(snapshot) enroll_jump_flag(snapshot), "--mark-compacted"
const char *enroll_jump_flag(const char *snapshot);
/* Replaces this machine's store. `source` and `flags` are for `kvctl snapshot restore`. */
bool enroll_restore_store(const struct host *h, const char *source, const char *const flags[]);
/* Writes {NAME: BASE64} to HOST_ETC, except files that exist. */
bool enroll_restore_files(yyjson_mut_val *files);

#endif
