/* A member's folders may be links or mount points. The mounts that they are on are noted, so that a
 * folder whose disk is missing is never taken for an empty one. */
#ifndef CLUSTER_INSTALLED_DISKS_H
#define CLUSTER_INSTALLED_DISKS_H

#include "cluster/plan/components.h"
#include "cluster/script/scratch.h"

#define DISKS_RECORD HOST_DATA "/disks" /* a mount point a line */

/* Whether the folders of this component are there; COMPONENT_COUNT: all folders. */
bool disks_check(enum component_id id);
/* Whether any other path has no dangling link, and is on no disk of /etc/fstab that is missing. */
bool disks_check_path(const char *path);
/* The same, but it prints nothing: a sentence that says what is missing, or NULL. */
const char *disks_missing_for(const char *path);
/* For the setting backup.to: whether the mount that the folder was on last time is still there. */
bool disks_check_backups(const char *folder);
void disks_diagnose(yyjson_mut_val *findings);

/* Whether the store, which has no privileges, can reach a folder. */
bool disks_check_access(const char *folder);
/* Fails, and keeps the record, if a disk is missing. */
bool disks_record(void);

/* For the service manager, before it starts the component of this name. */
bool disks_allow(const char *component);
/* The lines that the component's unit needs because of where its folder is. */
const char *disks_unit_settings(enum component_id id);

#endif
