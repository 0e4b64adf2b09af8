/* The versions of the programs on a member. Servers run from a private copy,
 * HOST_PROGRAMS/ID, so that installing a package changes nothing by itself and an upgrade can be
 * undone. A prefix is a directory with bin/, as in the archive. Results are scratch memory. */
#ifndef KEELSON_HOST_PROGRAMS_H
#define KEELSON_HOST_PROGRAMS_H

#include "cluster/script/scratch.h"

/* The prefix of the running command. */
const char *programs_own(void);
/* A program of `prefix`; the container runtime may also be in the PATH. NULL, silently, if it is
 * absent. */
const char *programs_find(const char *prefix, const char *name);
/* Whether `prefix` has all that a member needs. */
bool programs_check(const char *prefix);
/* The ID that programs_stage would give it. */
const char *programs_id(const char *prefix);
/* Copies `prefix` unless that version is there already. Returns its ID, a hash of the content. */
const char *programs_stage(const char *prefix);
/* Whether that version has the same files as `prefix`, and no runtime from the PATH. Its ID does
 * not prove that: the hash is weak, and a file may have changed since through another hard link. */
bool programs_equal(const char *prefix, const char *id);
/* The ID of the version in use; "" if none. */
const char *programs_current(void);
/* A hash of the containerd in use and its C library, which many versions share. */
const char *programs_runtime_id(void);
bool programs_switch(const char *id);
/* Removes all versions but the current one and `keep`. */
void programs_prune(const char *keep);
/* If this machine runs another version than this command, executes that version's command with the
 * same arguments. Two versions would otherwise keep undoing each other's units. */
void programs_delegate(void);

#endif
