/* The file format of a backup: a tar archive (ustar) with three members, in this order:
 *
 *     cluster.json   {format: 1, created, cluster, keys, files: {PATH BELOW /etc/keelson: BASE64}}
 *     store.db       a snapshot, as `kvctl snapshot save` writes it
 *     SHA256SUMS     of the other two, as sha256sum writes it */
#ifndef KEELSON_HOST_ARCHIVE_H
#define KEELSON_HOST_ARCHIVE_H

#include <stdio.h>

#include "cluster/script/scratch.h"

enum { ARCHIVE_STATE_BYTES_MAX = 128 << 20 };

/* `path` is for messages. */
bool archive_write(FILE *to, const char *path, const char *state, const char *snapshot_path);
/* Verifies the checksums and returns cluster.json. Copies store.db to `snapshot`, unless that is
 * NULL. */
yyjson_mut_val *archive_read(const char *path, FILE *snapshot);

#endif
