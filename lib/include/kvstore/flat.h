/* The flat API: a store in this process or a remote one, through two opaque handles, integers and
 * byte pointers. It has no structs and no callbacks, so any foreign function interface can use it.
 *
 * Calls. A function that returns a `struct kvs_call *` copies its arguments, starts the call and
 * returns at once. Read the call's rows and its outcome with kvs_call_step, and free it. NULL means
 * that memory ran out; all kvs_call functions take it as a call that failed with KVS_E_NOMEM.
 * Errors are those of kvstore/client.h, and KVS_E_CLOSED if the store is not open. A write that
 * fails with KVS_E_UNAVAILABLE or a timeout may or may not have happened.
 *
 * Threads. One thread sets up, opens and closes a store; in between, any thread may start calls.
 * A call belongs to one thread at a time. Only kvs_db_open, kvs_db_restore, kvs_db_close,
 * kvs_call_finish and kvs_call_step with a timeout block.
 *
 * After a fork, the store stays with the parent. In the child, new calls fail with KVS_E_CLOSED and
 * kvs_db_close does nothing; earlier calls must not be used. The child may open stores of its own.
 */
#ifndef KVSTORE_FLAT_H
#define KVSTORE_FLAT_H

#include <stddef.h>
#include <stdint.h>

#include "kvstore/err.h"

#ifdef __cplusplus
extern "C" {
#endif

struct kvs_db;
struct kvs_call;
struct kvs_client;
struct kvs_db_txn;

/* Outcomes beside the negative KVS_E_*. */
enum {
    KVS_DONE = 0,
    KVS_ROW = 1,
    KVS_PENDING = 2,  /* the timeout has passed; ask again */
    KVS_CONFLICT = 3, /* a comparison failed, or a lock is taken */
};

#define KVS_FOREVER (-1)     /* as a timeout */
#define KVS_PREFIX  SIZE_MAX /* as `end_len`: all keys that begin with `key` */
#define KVS_ABSENT  SIZE_MAX /* as the length of a value in a swap: no such key */

/* ---- The store ---- */

/* A store that is not open yet. NULL if memory or descriptors ran out; then kvs_db_set and
 * kvs_db_open return KVS_E_NOMEM. */
KVS_API struct kvs_db *kvs_db_new(void);

/* Sets an option before kvs_db_open, and copies `value`. Names are the fields of kvs_node_options
 * (kvstore/node.h), or for a remote store "endpoints" and the other fields of kvs_client_options
 * (kvstore/client.h); "call_timeout_ms" applies to both. '.', '-' and '_' are the same, as in
 * "peer_tls.cert_file". Values are text, decimal numbers, "true" or "false"; "log_level" is
 * "debug", "info", "warn" (the default here) or "error".
 * KVS_E_INVALID (unknown name, bad value, already open), KVS_E_NOMEM. After a failure kvs_db_open
 * fails likewise, so only that needs a check. */
KVS_API int kvs_db_set(struct kvs_db *db, const char *name, const char *value);

/* Opens the store, which blocks during recovery, and then waits up to `timeout_ms` until it serves.
 * KVS_PENDING: it is open but does not serve yet; call this again, or follow kvs_db_events. A
 * remote store connects with its first call. Errors are those of kvs_node_open, kvs_node_wait and
 * kvs_client_open; the handle must still be closed. */
KVS_API KVS_MUST_USE int kvs_db_open(struct kvs_db *db, int timeout_ms);

/* Before kvs_db_open: fills the empty "data_dir" from a file of kvs_db_snapshot. The store is then
 * the only member of a new cluster, or one of "initial_cluster". Errors are those of
 * kvs_snapshot_restore (kvstore/node.h); after one, kvs_db_open fails likewise. */
KVS_API int kvs_db_restore(struct kvs_db *db, const char *path);

/* Why kvs_db_set, kvs_db_restore or kvs_db_open failed. Valid until kvs_db_close. */
KVS_API const char *kvs_db_error(const struct kvs_db *db);

/* Ends all calls with KVS_E_CANCELED, stops the node and frees `db`. Calls stay valid until they
 * are freed, and other threads may be waiting in them. Leases and locks that are still held last
 * until they expire. It waits up to two seconds for the release of those that were cancelled, and
 * for waiters to leave their line. NULL is allowed. */
KVS_API void kvs_db_close(struct kvs_db *db);

/* The client for kvstore/client.h, borrowed until kvs_db_close. NULL if the store is not open. */
KVS_API struct kvs_client *kvs_db_client(struct kvs_db *db);

/* ---- Keys. A range is [key, end). With `end_len` 0 it is the one key, and if `end` is one zero
 * byte it has no end; see also KVS_PREFIX. A `lease` of 0 is none. Reads are linearizable. ---- */

/* One row, or none if the key does not exist. */
KVS_API struct kvs_call *kvs_db_get(struct kvs_db *db, const void *key, size_t key_len);

/* A row for each of the first `limit` keys (0: all), in order, as of `revision` (0: now). */
KVS_API struct kvs_call *kvs_db_range(struct kvs_db *db,
                                      const void *key,
                                      size_t key_len,
                                      const void *end,
                                      size_t end_len,
                                      int64_t limit,
                                      int64_t revision);

/* Writes a key. No rows. */
KVS_API struct kvs_call *kvs_db_put(struct kvs_db *db,
                                    const void *key,
                                    size_t key_len,
                                    const void *value,
                                    size_t value_len,
                                    int64_t lease);

/* Deletes a range. No rows. */
KVS_API struct kvs_call *
kvs_db_delete(struct kvs_db *db, const void *key, size_t key_len, const void *end, size_t end_len);

/* Compare-and-swap: writes `value` if the key has the value `old`, and else ends with KVS_CONFLICT.
 * With KVS_ABSENT as `old_len` it creates the key, and as `value_len` it deletes it. No rows. */
KVS_API struct kvs_call *kvs_db_swap(struct kvs_db *db,
                                     const void *key,
                                     size_t key_len,
                                     const void *old,
                                     size_t old_len,
                                     const void *value,
                                     size_t value_len,
                                     int64_t lease);

/* The same if the key was last changed at `mod_revision`; 0: if it does not exist. */
KVS_API struct kvs_call *kvs_db_swap_at(struct kvs_db *db,
                                        const void *key,
                                        size_t key_len,
                                        int64_t mod_revision,
                                        const void *value,
                                        size_t value_len,
                                        int64_t lease);

/* Drops the history before `revision`, and ends when its space is free. No rows. KVS_E_COMPACTED,
 * KVS_E_FUTURE_REV. The option "history_revisions" does this continuously. */
KVS_API struct kvs_call *kvs_db_compact(struct kvs_db *db, int64_t revision);

/* KVS_FIELD_TYPE in the rows of a watch, a transaction and a member list. */
enum {
    KVS_TYPE_PUT = 0,
    KVS_TYPE_DELETE = 1,
    KVS_TYPE_STARTED = 2,
    KVS_TYPE_RESULT = 3,
    KVS_TYPE_VOTER = 4,
    KVS_TYPE_LEARNER = 5, /* also a standby */
};

/* One row KVS_TYPE_STARTED, and then one for each change from `revision` on (0: after that row),
 * until it is cancelled. None is lost or repeated: a slow reader catches up from history, or gets
 * KVS_E_COMPACTED. KVS_E_CLUSTER_ID_MISMATCH, KVS_E_FUTURE_REV: a remote store has been replaced.
 */
KVS_API struct kvs_call *kvs_db_watch(struct kvs_db *db,
                                      const void *key,
                                      size_t key_len,
                                      const void *end,
                                      size_t end_len,
                                      int64_t revision);

/* ---- Transactions. A transaction has tests and two lists of steps, and takes effect at once or
 * not at all. These functions copy their arguments. Any thread, one at a time. ---- */

/* An empty transaction. NULL if memory ran out; the functions below allow that, and kvs_db_commit
 * reports it, as it does their own errors. */
KVS_API struct kvs_db_txn *kvs_db_txn_new(void);
KVS_API void kvs_db_txn_free(struct kvs_db_txn *txn);

/* How the key's value or number relates to the given one. */
enum { KVS_EQUAL = 0, KVS_GREATER = 1, KVS_LESS = 2, KVS_NOT_EQUAL = 3 };

/* Adds a test of a key's value. It fails if there is no such key. */
KVS_API void kvs_db_txn_if_value(struct kvs_db_txn *txn,
                                 const void *key,
                                 size_t key_len,
                                 int relation,
                                 const void *value,
                                 size_t value_len);

/* Adds a test of KVS_FIELD_CREATE_REVISION, _MOD_REVISION, _VERSION or _LEASE. All are 0 if there
 * is no such key. */
KVS_API void kvs_db_txn_if_int(struct kvs_db_txn *txn,
                               const void *key,
                               size_t key_len,
                               int field,
                               int relation,
                               int64_t number);

/* No step runs unless a lock is still held. `key` and `revision` are the key and the
 * KVS_FIELD_CREATE_REVISION of the lock's row. The store decides this together with the writes. */
KVS_API void
kvs_db_txn_fence(struct kvs_db_txn *txn, const void *key, size_t key_len, int64_t revision);

/* Add a step, as the calls of the same names. A transaction may write each key once. */
KVS_API void kvs_db_txn_range(struct kvs_db_txn *txn,
                              const void *key,
                              size_t key_len,
                              const void *end,
                              size_t end_len,
                              int64_t limit);
KVS_API void kvs_db_txn_put(struct kvs_db_txn *txn,
                            const void *key,
                            size_t key_len,
                            const void *value,
                            size_t value_len,
                            int64_t lease);
KVS_API void kvs_db_txn_delete(
    struct kvs_db_txn *txn, const void *key, size_t key_len, const void *end, size_t end_len);

/* The steps so far run if all tests hold; those that are added from now on run otherwise. */
KVS_API void kvs_db_txn_else(struct kvs_db_txn *txn);

/* Runs a transaction, which stays yours. Each step that ran has a row KVS_TYPE_RESULT with
 * KVS_FIELD_COUNT, and after it one for each key that it read. KVS_DONE: all tests held;
 * KVS_CONFLICT: one did not. KVS_E_LEASE_NOT_FOUND: a fence's lock is lost, or a put's lease.
 * KVS_E_INVALID (a field, a relation or a fence), KVS_E_DUPLICATE_KEY, KVS_E_TOO_MANY_OPS. */
KVS_API struct kvs_call *kvs_db_commit(struct kvs_db *db, struct kvs_db_txn *txn);

/* ---- Leases, locks and elections ---- */

/* Makes a lease that expires after `ttl_s` seconds, and its keys with it. One row, with
 * KVS_FIELD_LEASE. */
KVS_API struct kvs_call *kvs_db_lease_grant(struct kvs_db *db, int64_t ttl_s);

/* Renews a lease once, or ends it and deletes its keys. No rows. KVS_E_LEASE_NOT_FOUND. */
KVS_API struct kvs_call *kvs_db_lease_renew(struct kvs_db *db, int64_t lease);
KVS_API struct kvs_call *kvs_db_lease_revoke(struct kvs_db *db, int64_t lease);

/* As kvs_db_lease_grant, but the call goes on after its row and keeps the lease alive. Cancelling
 * it revokes the lease. It ends with KVS_E_LEASE_NOT_FOUND as soon as the lease may have expired,
 * or when a renewal finds it revoked. */
KVS_API struct kvs_call *kvs_db_lease_keep(struct kvs_db *db, int64_t ttl_s);

/* As kvs_db_lease_keep, but the row comes when that lease holds the lock `name`. It has the owner's
 * key, whose KVS_FIELD_CREATE_REVISION is greater for each new owner. Cancelling the call releases
 * the lock or stops waiting for it. It also ends with KVS_E_LEASE_NOT_FOUND when that key is
 * deleted. A lock owns all keys below `name`/. These locks exclude those of etcd's clients. */
KVS_API struct kvs_call *
kvs_db_lock(struct kvs_db *db, const void *name, size_t name_len, int64_t ttl_s);

/* As kvs_db_lock, but it ends with KVS_CONFLICT and no row if another holds the lock or waits for
 * it. */
KVS_API struct kvs_call *
kvs_db_try_lock(struct kvs_db *db, const void *name, size_t name_len, int64_t ttl_s);

/* As kvs_db_lock, with `value` in the owner's key: the row comes when this candidate leads the
 * election `name`. To change the value, put that key with its lease, behind a fence. */
KVS_API struct kvs_call *kvs_db_campaign(struct kvs_db *db,
                                         const void *name,
                                         size_t name_len,
                                         const void *value,
                                         size_t value_len,
                                         int64_t ttl_s);

/* One row with the key and the value of the election's leader, or none if there is no candidate. */
KVS_API struct kvs_call *kvs_db_leader(struct kvs_db *db, const void *name, size_t name_len);

/* Such a row now, if there is a leader, and whenever another leads or the value changes, until it
 * is cancelled. Leaders that come and go quickly may be left out. KVS_E_TOO_LONG (1,024 unread
 * rows). */
KVS_API struct kvs_call *kvs_db_observe(struct kvs_db *db, const void *name, size_t name_len);

/* ---- The cluster ---- */

/* A row for each member: its name as the key, its first peer URL as the value, KVS_FIELD_MEMBER and
 * KVS_FIELD_TYPE. It needs a majority. */
KVS_API struct kvs_call *kvs_db_members(struct kvs_db *db);

/* Removes a member for good. No rows. KVS_E_MEMBER_NOT_FOUND; KVS_E_UNHEALTHY and
 * KVS_E_MEMBER_NOT_ENOUGH_STARTED: the others would have no majority. */
KVS_API struct kvs_call *kvs_db_member_remove(struct kvs_db *db, uint64_t id);

/* Saves the member's whole store in the file `path`, with mode 0600. It replaces an existing file
 * only when the new one is verified and on the disk. No rows, and no timeout. KVS_E_IO,
 * KVS_E_DAMAGED. */
KVS_API struct kvs_call *kvs_db_snapshot(struct kvs_db *db, const char *path);

/* One row, with KVS_FIELD_MEMBER and KVS_FIELD_LEADER as the answering member knows them. */
KVS_API struct kvs_call *kvs_db_status(struct kvs_db *db);

/* A row for each event of the embedded node: KVS_FIELD_TYPE is an enum kvs_node_event
 * (kvstore/node.h), with KVS_FIELD_LEADER. The first rows repeat the latest event about repair,
 * leader and quorum, so nothing is missed before this call. If the node stops, the call ends with
 * the reason. KVS_E_UNSUPPORTED (a remote store), KVS_E_TOO_LONG (1,024 unread rows). */
KVS_API struct kvs_call *kvs_db_events(struct kvs_db *db);

/* ---- Results ---- */

/* Waits up to `timeout_ms` for the next row: KVS_ROW or KVS_PENDING. After the last row it always
 * returns the outcome: KVS_DONE, KVS_CONFLICT or an error. */
KVS_API int kvs_call_step(struct kvs_call *call, int timeout_ms);

/* The key and the value of the current row. They are not terminated, and are valid until the call
 * is stepped or freed. Without a row they are empty, never NULL. */
KVS_API const char *kvs_call_key(const struct kvs_call *call);
KVS_API size_t kvs_call_key_len(const struct kvs_call *call);
KVS_API const char *kvs_call_value(const struct kvs_call *call);
KVS_API size_t kvs_call_value_len(const struct kvs_call *call);

enum {
    /* These two are also set when a call on keys has ended: */
    KVS_FIELD_REVISION = 0, /* of the store when it answered */
    KVS_FIELD_COUNT = 1,    /* keys deleted, or keys in the range regardless of the limit */
    KVS_FIELD_TYPE = 2,
    KVS_FIELD_CREATE_REVISION = 3,
    KVS_FIELD_MOD_REVISION = 4,
    KVS_FIELD_VERSION = 5,
    KVS_FIELD_LEASE = 6,
    KVS_FIELD_MEMBER = 7, /* the bits of an unsigned id */
    KVS_FIELD_LEADER = 8, /* likewise; 0: none */
};

/* A number of the current row; 0 if it has no such field. */
KVS_API int64_t kvs_call_int(const struct kvs_call *call, int field);

/* The message for the error that kvs_call_step has returned, or "". Valid until the call is freed.
 */
KVS_API const char *kvs_call_error(const struct kvs_call *call);

/* Asks a watch, a kept lease, a lock, an observer or kvs_db_events to end; KVS_DONE follows when it
 * has. Other calls run to their end. Any thread, also while another one waits in kvs_call_step. */
KVS_API void kvs_call_cancel(struct kvs_call *call);

/* Cancels and frees a call without waiting. */
KVS_API void kvs_call_free(struct kvs_call *call);

/* Cancels a call, waits for its end, frees it and returns the outcome. */
KVS_API int kvs_call_finish(struct kvs_call *call);

/* ---- Your own event loop ---- */

/* From now on, kvs_db_ready returns `tag` whenever the call may have news, until the call is freed.
 * `tag` is any number or address but 0. */
KVS_API void kvs_call_notify(struct kvs_call *call, uint64_t tag);

/* A descriptor that is readable while kvs_db_ready has tags. Do not read or close it. */
KVS_API int kvs_db_fd(const struct kvs_db *db);

/* The tag of the next call with news, or 0. Step that call with a timeout of 0 until it has no more
 * rows, or notify it again. Only for the thread that frees these calls. */
KVS_API uint64_t kvs_db_ready(struct kvs_db *db);

#ifdef __cplusplus
}
#endif

#endif
