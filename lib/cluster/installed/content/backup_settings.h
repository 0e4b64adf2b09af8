/* The setting `backup`: {interval, keep, to, endpoint, region, ca, encryptTo, volumes}. All nodes
 * can read it, so it has no secret: the keys are public ones, and credentials are in a file. */
#ifndef CLUSTER_INSTALLED_BACKUP_SETTINGS_H
#define CLUSTER_INSTALLED_BACKUP_SETTINGS_H

#include "cluster/backup/place.h"
#include "cluster/installed/state/state.h"
#include "cluster/plan/paths.h"

/* Also replaces `caFile` with `ca`, its content. */
bool backup_settings_check(const char *key, yyjson_mut_val *backup);
/* Whether the members fit together. */
bool backup_settings_are_complete(const struct cluster_state *cluster);
/* 0: no scheduled backups. */
int64_t backup_interval_s(const struct cluster_state *cluster);
/* Whether scheduled backups leave a machine of this role. */
bool backup_is_sent(const struct cluster_state *cluster, bool is_server);
/* Gives the first argument of the functions in place.h for this path or URL. */
bool backup_open_place(const struct host *h, const char *path, struct s3 **ret_s3);

#endif
