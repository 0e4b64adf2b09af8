/* Puts the results of a repair in place, so that a crash at any point leaves either the damaged
 * files or the new ones. The caller holds the lock of the data directory, and has neither store nor
 * log open. All calls block. */
#ifndef NODE_REPAIR_FILES_H
#define NODE_REPAIR_FILES_H

#include "node/kvs_node.h"

#define REPAIR_PATH_MAX (KVS_NODE_PATH_MAX + 64)

/* In the store's directory: the copy while it is received. In the log's: the new log. */
#define REPAIR_PART "repair.part"

/* In the store's directory: see kvs_node_diverged.c. */
#define REPAIR_DIVERGED "diverged"

/* In the log's directory: see kvs_node_members.c. */
#define REPAIR_MEMBERS "members"

/* Writes "dir/name" to `path` and returns it. */
const char *repair_path(char path[REPAIR_PATH_MAX], const char *dir, const char *name);

/* Before store and log are opened: completes a replacement of the log that a crash has interrupted,
 * and removes an unfinished copy, and the members of a log that is gone. KVS_E_IO. */
KVS_MUST_USE int repair_files_recover(const struct kvs_node_paths *paths,
                                      struct kvs_error *ret_error);

/* Makes room for a copy by removing what an earlier repair has kept. KVS_E_FULL: there is none. */
KVS_MUST_USE int repair_files_make_room(const struct kvs_node_paths *paths, uint64_t size_bytes);

/* Verifies the whole copy, and that it is of the cluster. KVS_E_DAMAGED, KVS_E_VERSION,
 * KVS_E_CLUSTER_ID_MISMATCH, KVS_E_IO, KVS_E_NOMEM. */
KVS_MUST_USE int repair_files_verify(const struct kvs_node_paths *paths,
                                     uint64_t cluster_id,
                                     struct mvcc_snapshot *ret_copy,
                                     struct kvs_error *ret_error);

/* Makes the copy the store. With `keep` the old file stays as data.mdb.damaged, if the disk has
 * room for another `size_bytes` then. KVS_E_IO. */
KVS_MUST_USE int
repair_files_replace_store(const struct kvs_node_paths *paths, uint64_t size_bytes, bool keep);

/* Replaces the log by an empty one that continues after the entry (hard->commit, hard->term). The
 * old segments stay in the directory `damaged`. Errors of wal_open. */
KVS_MUST_USE int repair_files_replace_log(const struct kvs_node_paths *paths,
                                          uint64_t cluster_id,
                                          uint64_t member_id,
                                          const struct wal_hard_state *hard,
                                          struct kvs_error *ret_error);

#endif
