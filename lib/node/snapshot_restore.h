/* The part of kvs_snapshot_restore that those who write snapshot files need too. */
#ifndef NODE_SNAPSHOT_RESTORE_H
#define NODE_SNAPSHOT_RESTORE_H

#include "base/attr.h"
#include "kvstore/err.h"

/* Verifies the SHA-256 at the end of the file `part`, which is open as `fd`, and makes the file
 * durable under the name `path`. Blocks; any thread. KVS_E_DAMAGED, KVS_E_NOT_FOUND, KVS_E_IO,
 * KVS_E_NOMEM. */
KVS_MUST_USE int
snapshot_publish(int fd, const char *part, const char *path, struct kvs_error *ret_error);

#endif
