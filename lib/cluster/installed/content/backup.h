/* Takes backups. A server's has the store, the keys, the settings and the user's files in HOST_ETC.
 * One that leaves the machine may be encrypted and have its volumes; a worker's has only those. */
#ifndef KEELSON_HOST_BACKUP_H
#define KEELSON_HOST_BACKUP_H

#include "cluster/backup/claims.h"
#include "cluster/installed/state/state.h"

/* Of the agent's `keelson backup --scheduled`: its errors while it runs, and once it has failed. */
#define BACKUP_OUTPUT   HOST_RUN "/backup-output"
#define BACKUP_PROBLEMS HOST_RUN "/backup-problems"

/* For these, the caller holds the machine's lock. */

/* Writes HOST_BACKUPS/PURPOSE-MACHINE-TIME.tar; returns the path. With `prunes`, older such files
 * beyond the retention are removed. */
const char *backup_write_kind(const struct host *h, const char *purpose, bool prunes);
/* The same before the store is deleted. Starts it if it is stopped. */
const char *backup_write_last(const struct host *h, const char *purpose);
bool backup_if_due(const struct host *h);

/* These follow the setting `backup`, and take the lock only for the snapshot. */

/* `to` is a new file or a folder, also in a bucket. Returns the path. */
const char *backup_send(const struct host *h, const char *to, struct backup_claims *ret_claims);
bool backup_send_if_due(const struct host *h);

/* Has a worker note the volumes that its pods use now, so that later backups save them too. */
void backup_remember_volumes(const struct host *h);

/* Seconds since 1970 of the newest scheduled backup; 0 if there is none. */
int64_t backup_last_scheduled_s(const struct host *h);
void backup_diagnose(const struct host *h, yyjson_mut_val *findings);

#endif
