/* An etcd's keys for a store of ours: from a snapshot file, or from the data directory of a member
 * that is stopped (its database, then the log after it).
 *
 * Kept: keys with their revisions, versions and leases, history since the last compaction, leases,
 * and users, roles and passwords. Left behind: members,
 * alarms, and what was written through etcd's old API, v2. */
#ifndef ETCD_IMPORT_H
#define ETCD_IMPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "backend/device.h"
#include "base/attr.h"
#include "kvstore/types.h"
#include "mvcc/mvcc.h"

struct import_source; /* files in memory */

struct import_summary {
    kvs_revision revision;
    uint64_t n_records;  /* of all buckets */
    uint64_t size_bytes; /* of the database */
    uint32_t hash;       /* as etcdctl shows it */
};

/* Opens what etcd wrote at `path`; a directory is locked, so that no etcd can change it meanwhile.
 * KVS_E_NOT_FOUND: there is nothing of etcd's, and `ret_error` is not filled in. KVS_E_LOCKED,
 * KVS_E_DAMAGED, KVS_E_VERSION, KVS_E_IO, KVS_E_PERMISSION, KVS_E_NOMEM. Any thread; blocks. */
KVS_MUST_USE int
import_open(const char *path, struct import_source **ret_source, struct kvs_error *ret_error);
void import_close(struct import_source *s); /* NULL is allowed */

/* Whether it is a directory: those have no checksum. */
bool import_is_directory(const struct import_source *s);

/* Reads the whole file. KVS_E_DAMAGED. */
KVS_MUST_USE int import_summarise(const struct import_source *s, struct import_summary *ret);

/* Calls `fn` for each change in the database, in order, until it returns an error. The views live
 * as long as `s`. The log of a directory is not read. KVS_E_DAMAGED. */
typedef int import_change_fn(void *ctx, const struct mvcc_change *change);
KVS_MUST_USE int import_scan(const struct import_source *s, import_change_fn *fn, void *ctx);

/* Fills the empty store `to`, whose jobs run on `device`, and stores it. The result depends on the
 * source alone: members of a new cluster that are made from the same files are equal.
 * KVS_E_DAMAGED, KVS_E_INVALID (only etcd can tell what its log does), KVS_E_NOMEM or a fatal code:
 * throw the store away. */
KVS_MUST_USE int import_run(const struct import_source *s,
                            struct mvcc *to,
                            struct backend_inline *device,
                            struct kvs_error *ret_error);

#endif
