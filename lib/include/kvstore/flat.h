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
 * A call belongs to one thread at a time. Only kvs_db_open, kvs_db_close, kvs_call_finish and
 * kvs_call_step with a timeout block. */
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

/* Outcomes beside the negative KVS_E_*. */
enum {
    KVS_DONE = 0,
    KVS_ROW = 1,
    KVS_PENDING = 2,  /* the timeout has passed; ask again */
    KVS_CONFLICT = 3, /* the comparison of a swap failed, and nothing was written */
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

/* Why kvs_db_set or kvs_db_open failed. Valid until kvs_db_close. */
KVS_API const char *kvs_db_error(const struct kvs_db *db);

/* Ends all calls with KVS_E_CANCELED, stops the node and frees `db`. Calls stay valid until they
 * are freed, and other threads may be waiting in them. Leases and locks that are still held last
 * until they expire. NULL is allowed. */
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

/* KVS_FIELD_TYPE in the rows of a watch. */
enum {
    KVS_TYPE_PUT = 0,
    KVS_TYPE_DELETE = 1,
    KVS_TYPE_STARTED = 2,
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

/* ---- Leases and locks ---- */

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

/* ---- The cluster ---- */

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

/* Asks a watch, a kept lease, a lock or kvs_db_events to end; KVS_DONE follows when it has. Other
 * calls run to their end. Any thread, also while another one waits in kvs_call_step. */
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
