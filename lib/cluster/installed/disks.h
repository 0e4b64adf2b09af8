/* A member's folders may be links or mount points. The mounts that they are on are noted, so that a
 * folder whose disk is missing is never taken for an empty one. */
#ifndef CLUSTER_INSTALLED_DISKS_H
#define CLUSTER_INSTALLED_DISKS_H

#include "cluster/installed/state.h"
#include "cluster/plan/components.h"

#define DISKS_RECORD HOST_DATA "/disks" /* a mount point a line */

/* Whether the folders of this component are there; COMPONENT_COUNT: all folders. */
bool disks_check(enum component_id id);
/* Whether any other path has no dangling link, and is on no disk of /etc/fstab that is missing. */
bool disks_check_path(const char *path);
void disks_diagnose(const struct host *h, yyjson_mut_val *findings);

/* Whether the store, which has no privileges, can reach a folder. */
bool disks_check_access(const char *folder);
/* Fails, and keeps the record, if a disk is missing. */
bool disks_record(void);

/* How a unit starts the component's program. If it has a folder on another disk, that is through
 * `keelson run-on-disks COMPONENT PROGRAM ARGUMENT...`, which fails while the disk is missing. */
const char *disks_unit_program(enum component_id id);
/* That command; returns only after an error. */
int disks_run(int argc, char **argv);
/* The lines that a unit needs if its folder leads to where units may not write. */
const char *disks_unit_settings(enum component_id id);

#endif
