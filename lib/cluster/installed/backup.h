/* Backups of the cluster, on a server: the store, the keys, the settings and the user's files in
 * HOST_ETC. archive.h has the format. */
#ifndef KEELSON_HOST_BACKUP_H
#define KEELSON_HOST_BACKUP_H

#include "cluster/installed/state.h"

/* Writes a new file and reads it back. Never replaces a file. */
bool backup_write(const struct host *h, const char *path);
/* The same as HOST_BACKUPS/PURPOSE-MACHINE-TIME.tar; returns the path. With `prunes`, older such
 * files beyond the retention are removed. */
const char *backup_write_kind(const struct host *h, const char *purpose, bool prunes);
bool backup_if_due(const struct host *h);
/* Seconds since 1970 of the newest scheduled backup; 0 if there is none. */
int64_t backup_last_scheduled_s(const struct host *h);

#endif
