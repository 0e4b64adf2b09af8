/* The steps that `init`, `join`, `restore` and `migrate` share. Each can be repeated. */
#ifndef KEELSON_HOST_ENROLL_H
#define KEELSON_HOST_ENROLL_H

#include "cluster/installed/state/state.h"
#include "cluster/script/api.h"

/* Takes the machine's lock and loads its state, or starts a new one (`h->cluster` is then NULL).
 * Refuses a machine on which another command is unfinished. */
bool enroll_open(struct host *h, const char *command, bool is_server);
/* Whether `command` has yet to succeed on this machine. */
bool enroll_is_pending(const struct host *h);
/* Checks a new machine, saves its state and copies the programs. `reset` can undo all that follows.
 */
bool enroll_begin(struct host *h);

/* The revision jumps ahead, so that clients that have seen later changes list everything again. */
#define ENROLL_JUMP "--bump-revision=1000000000", "--mark-compacted"

/* Replaces this machine's store. `source` and `flags` are for `kvctl snapshot restore`. */
bool enroll_restore_store(const struct host *h, const char *source, const char *const flags[]);
/* Writes {NAME: BASE64} to HOST_ETC, except files that exist. */
bool enroll_restore_files(yyjson_mut_val *files);
/* Starts the store and API server of a cluster's first server, and publishes its state. */
bool enroll_first_server(struct host *h);
/* Starts the remaining components, and waits until the node is Ready. */
bool enroll_finish(struct host *h);
/* Prints how to use the cluster and how to add machines, with new tokens; see token_create. */
bool enroll_print_welcome(const struct host *h, yyjson_mut_val *claims);

#endif
