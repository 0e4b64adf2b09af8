/* The multi-version store: keys, their history, ranges at any kept revision, transactions,
 * compaction. One state machine per node; every member that applies the same entries holds the
 * same state.
 *
 *     put, delete, txn (apply)            range, get, history, hash
 *            |                                     |
 *            v                                     v
 *     +-------------+   freeze   +--------+   +-----------------------------+
 *     |   active    | ---------> | frozen |   | struct mvcc_read: one view  |
 *     | generation  |            | gener. |   | of active, frozen, snapshot |
 *     +-------------+            +--------+   +-----------------------------+
 *                                    | one LMDB transaction, backend thread
 *                                    v
 *                        index, history, lease_keys, meta
 *
 * Applied writes live in the active generation (memory). When it is old or large it is frozen and
 * written by the backend device in one transaction together with the applied index; then it is
 * dropped and reads continue on the new LMDB snapshot. A crash loses the generations; the log
 * replays what came after the applied index that is stored.
 *
 * Threads: everything is the loop thread's unless said otherwise. Nothing here blocks, tells the
 * time or makes a thread. */
#ifndef MVCC_MVCC_H
#define MVCC_MVCC_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "backend/backend.h"
#include "backend/device.h"
#include "base/arena.h"
#include "base/attr.h"
#include "base/clock.h"
#include "base/metrics.h"
#include "base/rcbuf.h"
#include "kvstore/types.h"

struct mvcc;

/* Of the file (docs/internals/format.md). Both are read and written. */
enum { MVCC_FORMAT_FIRST = 1, MVCC_FORMAT_OWN = 2 };

/* While this file is in the store's directory, the next mvcc_open verifies everything. */
#define MVCC_VERIFY_FILE "verify"

struct mvcc_options {
    const char *dir;               /* of the LMDB files; copied */
    size_t map_bytes;              /* bound of the file's size; 0: backend's default */
    struct backend_device *device; /* borrowed; outlives the store */
    size_t freeze_bytes;           /* a generation of this size is written out */
    uint32_t freeze_ms;            /* ... or of this age */
    uint32_t freeze_quiet_ms;      /* ... or, from 1/16 of that size on, without a change so long */
    /* In a cluster of one, a generation below 1/128 of that size is written no sooner than this
     * after the previous one: a commit rewrites a dozen pages, however little has changed. */
    uint32_t small_gap_ms;
    uint32_t release_quiet_ms; /* without a change so long: memory of large batches is freed */
    size_t overlay_max_bytes;  /* more unwritten bytes than this: mvcc_is_busy */
    /* One step of a compaction is a transaction: at most so many records looked at or deleted ...
     * ... and so much time, if there is a clock, before it commits. */
    uint32_t compact_step;
    uint32_t compact_step_ms;
    size_t compact_window_bytes; /* memory for keys that a compaction gathers, about */
    const struct clock *clock;   /* for the backend's thread, too; NULL: none, as in a simulation */
    uint32_t count_keep_min;     /* counts of ranges with more keys are remembered */
    uint64_t hash_seed;          /* of the in-memory hash tables: random in production */
    unsigned new_format;         /* of a store that is created */
    uint32_t sweep_min_keys;     /* a range of more keys is deleted without memory for each ... */
    uint32_t sweep_step_keys;    /* ... and written in transactions of at most so many */
    bool verify;                 /* the whole file before it is opened ... */
    uint64_t verify_max_bytes;   /* ... as one of up to this size always is */
    uint64_t scrub_interval_ms;  /* between the starts of two passes over the file; 0: none */
    uint32_t scrub_step_bytes;   /* read at a time ... */
    uint32_t scrub_pause_ms;     /* ... before such a pause */
    /* After each completion of the device: the stored index, the compaction or the failure may
     * have moved. May be NULL. */
    void (*progress)(void *ctx);
    void *progress_ctx;
};

/* Defaults: 6 MiB, 5000 ms, 500 ms, no gap, 1500 ms, 16 MiB, 10000 records, 15 ms, 4 MiB, no
 * clock, 100 keys; format 2; 4096 and 32768 keys; 64 MiB; no scrub, 1 MiB, 100 ms. */
void mvcc_options_init(struct mvcc_options *options);

/* Opens or creates the store in `options->dir`. O(1) in the number of keys unless the whole file is
 * verified, or a crash has interrupted the deletion of a large range.
 * KVS_E_VERSION (written by an unknown version), KVS_E_DAMAGED, KVS_E_IO, KVS_E_NOMEM. */
KVS_MUST_USE int
mvcc_open(const struct mvcc_options *options, struct mvcc **ret_store, struct kvs_error *ret_error);

/* Frees the store; what is not stored is lost (mvcc_flush first). The device holds no job of the
 * store any more (mvcc_is_storing is false) and every read has ended. NULL is allowed. */
void mvcc_close(struct mvcc *m);

/* ---- State -------------------------------------------------------------------------------- */

/* Revision of the last change; 1 in an empty store. */
kvs_revision mvcc_revision(const struct mvcc *m);

/* Reads below this revision are refused; 0 before the first compaction. */
kvs_revision mvcc_compact_revision(const struct mvcc *m);

/* Revision up to which the space of compacted history has been given back. */
kvs_revision mvcc_physical_revision(const struct mvcc *m);

/* Entry applied last, in memory and in LMDB. The log must keep what is after the latter. */
uint64_t mvcc_applied_index(const struct mvcc *m);
uint64_t mvcc_applied_term(const struct mvcc *m);
uint64_t mvcc_stored_index(const struct mvcc *m);
uint64_t mvcc_stored_term(const struct mvcc *m);

/* 0, or why the store has to stop: sticky. Any call that applies returns it, too. Damage that a
 * read finds is one; the next mvcc_tick reports it as progress. */
int mvcc_failure(const struct mvcc *m);

/* What is wrong, if that is KVS_E_DAMAGED. Borrowed. */
const char *mvcc_damage(const struct mvcc *m);

unsigned mvcc_format(const struct mvcc *m);

/* Bytes of the LMDB file as of the last store, and of the generations in memory. */
void mvcc_get_size(const struct mvcc *m, struct backend_size *ret_file, size_t *ret_overlay_bytes);

/* Sizes as etcd means them. In format 1 they leave out the index and the second copy of the newest
 * values. */
struct mvcc_data_size {
    uint64_t total_bytes;  /* free pages included */
    uint64_t in_use_bytes; /* without them */
    uint64_t new_bytes;    /* of writes that are not in the file yet */
};
void mvcc_get_data_size(const struct mvcc *m, struct mvcc_data_size *ret_size);

struct mvcc_figures {
    struct metrics_histogram commits; /* how long the disk took for a batch, if there is a clock */
    uint64_t n_compacted;             /* revisions that compactions have removed */
    uint64_t n_scrubs;                /* complete passes */
};

/* Since the store was opened. Borrowed. */
const struct mvcc_figures *mvcc_figures(const struct mvcc *m);

/* Rewrites the file without its free pages, as soon as nothing else is stored. Reads and writes go
 * on. Returns a ticket for mvcc_has_shrunk; options.progress tells when to look. */
uint64_t mvcc_shrink(struct mvcc *m);

/* The same, in format 2 if the file has format 1. Needs free space of the size of the data. */
uint64_t mvcc_migrate(struct mvcc *m);

/* True once that has ended; `ret_err` 0, or why the file is as it was (KVS_E_FULL, KVS_E_IO). */
bool mvcc_has_shrunk(const struct mvcc *m, uint64_t ticket, int *ret_err);

/* ---- Storing ------------------------------------------------------------------------------ */

/* Freezes the active generation if it is due at `now_ms` (or large) and the device is free; starts
 * the next step of a compaction; frees what large batches have left behind. Call after applying,
 * and at mvcc_deadline_ms. */
void mvcc_tick(struct mvcc *m, uint64_t now_ms);

/* When mvcc_tick has something to do if nothing else happens; UINT64_MAX: never. */
uint64_t mvcc_deadline_ms(const struct mvcc *m);

/* Members apply the same entries: if their batches were alike they would all store at the same
 * moments, and no majority would have its disks for the log. So the first large batch of a burst of
 * writes is only the (place + 1)-th of `n` parts as large. place < n; at first 0 of 1. */
void mvcc_take_turns(struct mvcc *m, unsigned place, unsigned n);

/* Stores everything applied so far as soon as the device allows, whatever its age and size. */
void mvcc_flush(struct mvcc *m);

/* True if all that is applied is in LMDB (mvcc_stored_index says up to where otherwise). */
bool mvcc_is_clean(const struct mvcc *m);

/* True while the device holds a job of this store. */
bool mvcc_is_storing(const struct mvcc *m);

/* How often the memory of large batches was given back. */
uint64_t mvcc_n_releases(const struct mvcc *m);

/* True if more is unwritten than overlay_max_bytes: new proposals should wait. Applying goes on. */
bool mvcc_is_busy(const struct mvcc *m);

/* ---- Reads -------------------------------------------------------------------------------- */

/* Bounds the records that ranges and iterators look at; 512 bytes of a value count as one. */
struct mvcc_budget {
    int64_t left;               /* when it is used up, they fail with KVS_E_AGAIN ... */
    const atomic_bool *abandon; /* ... or, if this is given, with KVS_E_CANCELED once it is set */
    uint64_t spent;             /* in all */
};

/* A consistent view: it pins an LMDB snapshot and the generations. Cheap to open; keep it for
 * less than seconds, since it keeps LMDB from reusing pages. All views (key, value) that come out
 * of it live until mvcc_read_end. It sees the revisions that existed when it was opened. */
struct mvcc_read {
    struct mvcc_budget *budget; /* the caller's; at first NULL, which is no bound */
    /* private */
    struct mvcc *store;
    struct count_cache *counts;
    struct mvcc_view *view;
    kvs_revision revision;
    kvs_revision compact_revision;
};

/* Never fails. Inside a transaction, only before its first change. */
void mvcc_read_begin(struct mvcc *m, struct mvcc_read *ret_read);
void mvcc_read_end(struct mvcc_read *r);

/* The view of a read, for one other thread. */
struct mvcc_detached;

/* `r` stays open until mvcc_detached_end. KVS_E_NOMEM, or a fatal code. */
KVS_MUST_USE int mvcc_detach(const struct mvcc_read *r, struct mvcc_detached **ret_detached);

/* On that thread: a read for mvcc_get, mvcc_range, mvcc_read_txn and iterators. It is not ended;
 * what comes out of it lives until mvcc_detached_end. KVS_E_NOMEM. */
KVS_MUST_USE int mvcc_detached_read(struct mvcc_detached *d, struct mvcc_read **ret_read);

/* On the loop's thread again. NULL is allowed. */
void mvcc_detached_end(struct mvcc_detached *d);

/* Keys and values read as zeros if the file loses their pages after they were checked. Call this
 * between copying them and using the copies: it returns KVS_E_DAMAGED then, and otherwise `err`. */
KVS_MUST_USE int mvcc_confirm(const struct mvcc *m, int err);

/* The key as of revision `rev` (0 or less: the view's). `ret_kv->key` may be `key` itself, not a
 * view of the store. KVS_E_NOT_FOUND, KVS_E_COMPACTED,
 * KVS_E_FUTURE_REV, KVS_E_DAMAGED (fatal), KVS_E_NOMEM. */
KVS_MUST_USE int
mvcc_get(struct mvcc_read *r, struct kvs_view key, kvs_revision rev, struct kvs_kv *ret_kv);

/* etcd's Range: `ret_resp` except the header's ids and term; header.revision is the view's.
 * `ret_resp->kvs` is in `arena`; keys and values borrow from the view.
 * Errors as mvcc_get but KVS_E_NOT_FOUND. The request has passed mvcc_range_check. */
KVS_MUST_USE int mvcc_range(struct mvcc_read *r,
                            const struct kvs_range_req *req,
                            struct arena *arena,
                            struct kvs_range_resp *ret_resp);

/* Number of keys in the range as of `rev` (0 or less: the view's). Errors as mvcc_range. */
KVS_MUST_USE int mvcc_count(struct mvcc_read *r,
                            struct kvs_view key,
                            struct kvs_view range_end,
                            kvs_revision rev,
                            int64_t *ret_count);

/* How many keys begin with `prefix` now, and how many bytes they and their values have. Looks at
 * each key, and at the length of its value. Fatal: KVS_E_DAMAGED, KVS_E_IO, KVS_E_NOMEM. */
KVS_MUST_USE int
mvcc_measure(struct mvcc *m, struct kvs_view prefix, int64_t *ret_keys, int64_t *ret_bytes);

/* The length of the key's value now; -1: there is no such key. Errors likewise. */
KVS_MUST_USE int mvcc_value_bytes(struct mvcc *m, struct kvs_view key, int64_t *ret_bytes);

/* Streaming: the keys of a range as of `rev`, in key order. A second pass over the same view
 * yields the same, whatever is applied in between. Copies `key` and `range_end`.
 * Errors as mvcc_range. The iterator is closed before its read ends. */
struct mvcc_iter;

KVS_MUST_USE int mvcc_iter_open(struct mvcc_read *r,
                                struct kvs_view key,
                                struct kvs_view range_end,
                                kvs_revision rev,
                                struct mvcc_iter **ret_iter);
/* KVS_E_NOT_FOUND at the end. */
KVS_MUST_USE int mvcc_iter_next(struct mvcc_iter *it, struct kvs_kv *ret_kv);
/* The count of `req`, whose iterator has returned req->limit keys, up to `last`, and is used up by
 * this. Of successive pages only the first walks the range. */
KVS_MUST_USE int mvcc_count_page(struct mvcc_read *r,
                                 const struct kvs_range_req *req,
                                 struct mvcc_iter *it,
                                 struct kvs_view last,
                                 int64_t *ret_count);
void mvcc_iter_close(struct mvcc_iter *it); /* NULL is allowed */

/* What the iterator's budget has spent so far; 0 if it has none. */
uint64_t mvcc_iter_spent(const struct mvcc_iter *it);

/* From now on, values have their length, but their bytes must not be looked at. Much cheaper. */
void mvcc_iter_skip_values(struct mvcc_iter *it);

/* From now on, a result is valid only until the next one, which makes long lists of small values
 * faster. Borrows `scratch`, which may grow to 16 pages of the file. */
void mvcc_iter_use_scratch(struct mvcc_iter *it, struct buf *scratch);

/* Keys attached to `lease` as of the view, sorted. The array and its keys are in `arena`.
 * KVS_E_NOMEM, KVS_E_DAMAGED, and those of the read's budget. */
KVS_MUST_USE int mvcc_lease_keys(struct mvcc_read *r,
                                 kvs_lease_id lease,
                                 struct arena *arena,
                                 struct kvs_view **ret_keys,
                                 size_t *ret_n);

/* ---- History: for watchers that start in the past or fell behind ---------------------------- */

struct mvcc_history;

/* Events with from_rev <= main revision <= to_rev (0 or less: the view's), in order of revision
 * and, within one, of execution. from_rev may be the compacted revision itself.
 * KVS_E_COMPACTED if from_rev is below it, KVS_E_NOMEM. Closed before its read ends. */
KVS_MUST_USE int mvcc_history_open(struct mvcc_read *r,
                                   kvs_revision from_rev,
                                   kvs_revision to_rev,
                                   struct mvcc_history **ret_history);

/* `ret_event` without prev_kv; has_prev says that mvcc_history_prev can find it. Views live as
 * long as the read. KVS_E_NOT_FOUND at the end, KVS_E_DAMAGED. */
KVS_MUST_USE int mvcc_history_next(struct mvcc_history *h, struct kvs_event *ret_event);

/* The previous state of the key of the event that mvcc_history_next returned last: one lookup.
 * KVS_E_NOT_FOUND if there was none or it is compacted. */
KVS_MUST_USE int mvcc_history_prev(struct mvcc_history *h, struct kvs_kv *ret_kv);
void mvcc_history_close(struct mvcc_history *h); /* NULL is allowed */

/* ---- Applying: called by lib/apply, in index order, deterministic ---------------------------- */

/* Stateless validation, before a request is proposed: the error is the reply. Any thread. */
KVS_MUST_USE int mvcc_range_check(const struct kvs_range_req *req);
KVS_MUST_USE int mvcc_put_check(const struct kvs_put_req *req);
KVS_MUST_USE int mvcc_delete_check(const struct kvs_delete_req *req);

/* As above for a whole transaction; `max_ops` is the budget of etcd's --max-txn-ops. Needs memory
 * for the search of duplicate keys (KVS_E_NOMEM). */
KVS_MUST_USE int mvcc_txn_check(const struct kvs_txn_req *req, uint32_t max_ops);

/* True if no branch of the transaction can write: then it need not be proposed. Any thread. */
bool mvcc_txn_is_readonly(const struct kvs_txn_req *req);

/* True if, read-only, all its ranges are serializable. Any thread. */
bool mvcc_txn_is_serializable(const struct kvs_txn_req *req);

/* Begins the change of entry `index`; nothing but the calls of this section may follow before
 * mvcc_txn_end. */
void mvcc_txn_begin(struct mvcc *m, uint64_t index, uint64_t term);

/* Values that lie in `owner` (may be NULL) are referenced there and not copied, until they are
 * stored; its bytes do not change. For the open transaction. Borrows `owner` until its end. */
void mvcc_txn_lend(struct mvcc *m, struct rcbuf *owner);

/* Operations of the open transaction. Each sees the earlier ones. `arena` gets copies of all that
 * `ret_resp` shows. If that exceeds its limit, the answer is worth nothing (arena.was_full), and
 * the write is done all the same. `ret_resp` NULL: nobody waits for the answer, none is made. The
 * lease of a put exists (the caller has checked). KVS_E_KEY_NOT_FOUND (put with ignore_*),
 * KVS_E_COMPACTED, KVS_E_FUTURE_REV: part of the answer, nothing changed. Fatal: KVS_E_NOMEM,
 * KVS_E_DAMAGED, KVS_E_IO: the process must stop. */
KVS_MUST_USE int mvcc_txn_put(struct mvcc *m,
                              const struct kvs_put_req *req,
                              struct arena *arena,
                              struct kvs_put_resp *ret_resp);
KVS_MUST_USE int mvcc_txn_delete(struct mvcc *m,
                                 const struct kvs_delete_req *req,
                                 struct arena *arena,
                                 struct kvs_delete_resp *ret_resp);
KVS_MUST_USE int mvcc_txn_range(struct mvcc *m,
                                const struct kvs_range_req *req,
                                struct arena *arena,
                                struct kvs_range_resp *ret_resp);

/* As the first operation: if the lease has very many keys, deletes them in their order and sets
 * `ret_swept`. Otherwise nothing happens, and the caller deletes them. Fatal errors as above. */
KVS_MUST_USE int mvcc_txn_sweep_lease(struct mvcc *m, kvs_lease_id lease, bool *ret_swept);

/* What the puts inside a transaction depend on besides keys: whether a lease exists, and whoever
 * else may refuse them (NULL: nobody), with an error that is part of the answer, or a fatal one. */
struct mvcc_leases {
    bool (*exists)(void *ctx, kvs_lease_id id);
    int (*put)(void *ctx, const struct kvs_put_req *put);
    void *ctx;
};

/* etcd's Txn: all compares first, on the state at the start; then the checks of the chosen path;
 * only then the operations. `leases` NULL: none exists. Further as the operations above. */
KVS_MUST_USE int mvcc_txn_execute(struct mvcc *m,
                                  const struct kvs_txn_req *req,
                                  const struct mvcc_leases *leases,
                                  struct arena *arena,
                                  struct kvs_txn_resp *ret_resp);

/* A read-only transaction on a view. Responses borrow from it; arrays are in `arena`. */
KVS_MUST_USE int mvcc_read_txn(struct mvcc_read *r,
                               const struct kvs_txn_req *req,
                               struct arena *arena,
                               struct kvs_txn_resp *ret_resp);

/* What a transaction changed. Events are complete (prev_kv included) and in order of execution;
 * all views live until the next mvcc call that applies, ticks or completes a job. */
struct mvcc_commit {
    kvs_revision revision; /* of the store now; that of the events if there are any */
    const struct kvs_event *events;
    size_t n_events;
    bool swept; /* a large range was deleted: there are no events here, the history has them all */
    uint32_t n_changes; /* swept ones included */
    uint64_t outcome;   /* the branches taken and the records replaced or deleted (outcome.h) */
    int64_t keys_added; /* less those that were deleted */
    /* If `swept`: a range, as requests name one, that has all changed keys. */
    struct kvs_view swept_key;
    struct kvs_view swept_end;
};

/* Whether the prev_kv of events has the bytes of its value, or only their number. At first it has;
 * that costs each write a read. */
void mvcc_want_prev_values(struct mvcc *m, bool wanted);

/* The revision grows by one if anything changed. The entry counts as applied. */
void mvcc_txn_end(struct mvcc *m, struct mvcc_commit *ret_commit);

/* The entry `index` changed no key; it counts as applied. */
void mvcc_set_applied(struct mvcc *m, uint64_t index, uint64_t term);

/* Records of other modules, stored together with the entry during whose application they are
 * written; inside or outside of a transaction. Copies. Only tables from BACKEND_LEASES on; `key`
 * has 1..BACKEND_KEY_MAX bytes. KVS_E_NOMEM: fatal. */
KVS_MUST_USE int
mvcc_meta_put(struct mvcc *m, enum backend_table table, struct kvs_view key, struct kvs_view value);
KVS_MUST_USE int mvcc_meta_delete(struct mvcc *m, enum backend_table table, struct kvs_view key);

/* Calls `fn` for each record of the table in key order, at start-up and after mvcc_install: before
 * anything is applied. Stops at the first error of `fn` and returns it. KVS_E_IO. */
typedef int (*mvcc_meta_fn)(void *ctx, struct kvs_view key, struct kvs_view value);
KVS_MUST_USE int
mvcc_meta_scan(struct mvcc *m, enum backend_table table, mvcc_meta_fn fn, void *ctx);

/* Compacts to `rev`, for entry `index`; history below is unreadable at once, its space is given
 * back step by step afterwards (mvcc_physical_revision). KVS_E_COMPACTED, KVS_E_FUTURE_REV: part
 * of the answer, the same on every member. The entry counts as applied in any case. */
KVS_MUST_USE int mvcc_compact(struct mvcc *m, kvs_revision rev, uint64_t index, uint64_t term);

/* ---- Loading: for a store that nothing was applied to ------------------------------------------
 */

struct mvcc_change {
    struct kvs_kv kv; /* of a deletion: key and mod_revision */
    uint32_t sub;     /* place among the changes of the revision */
    bool deleted;
};

/* Adds what another store wrote, in order of revisions. All changes of one revision are stored
 * together: mvcc_flush only before the first of the next. KVS_E_DAMAGED (out of order, or no such
 * change can be), KVS_E_NOMEM, or a fatal code: throw the store away. */
KVS_MUST_USE int mvcc_load(struct mvcc *m, const struct mvcc_change *c);

/* The revisions that the other store had, the last change's or later. KVS_E_DAMAGED. */
KVS_MUST_USE int
mvcc_load_end(struct mvcc *m, kvs_revision revision, kvs_revision compact_revision);

/* Goes on `amount` revisions later, and compacts up to there: whoever remembers revisions that this
 * store never had, or had otherwise, is told that they are gone. For a store that is restored; part
 * of the next change that is applied. KVS_E_INVALID: too much. */
KVS_MUST_USE int mvcc_skip(struct mvcc *m, kvs_revision amount);

/* ---- Dump: the changes in a file, for another format ----------------------------------------- */

struct mvcc_dump;

/* To before the first of the changes that `txn` sees and the last compaction keeps, whether it has
 * got round to the others or not. Borrows `txn`. KVS_E_NOMEM, KVS_E_DAMAGED, KVS_E_VERSION.
 * Any one thread at a time, as below. */
KVS_MUST_USE int mvcc_dump_open(struct backend_txn *txn, struct mvcc_dump **ret_dump);
void mvcc_dump_close(struct mvcc_dump *d); /* NULL is allowed */

/* In order of revisions; views live as long as the transaction. `verify` false: the value may be
 * damaged, and need not be read. KVS_E_NOT_FOUND at the end, KVS_E_DAMAGED. */
KVS_MUST_USE int mvcc_dump_next(struct mvcc_dump *d, bool verify, struct mvcc_change *ret_change);

/* ---- Hash ------------------------------------------------------------------------------------ */

/* Sum of the state as of `revision` that is kept after compaction to `compact_revision`; equal on
 * all members for equal pairs, whatever their files look like (docs/internals/format.md). */
struct mvcc_hash_result {
    uint64_t hash;
    kvs_revision revision;         /* hashed */
    kvs_revision current_revision; /* of the store when it began */
    kvs_revision compact_revision;
};

struct mvcc_hash;

/* Prepares the hash as of `rev` (0 or less: now). Sums up what is in memory and opens a snapshot
 * of its own for the rest. KVS_E_COMPACTED, KVS_E_FUTURE_REV, KVS_E_NOMEM. */
KVS_MUST_USE int mvcc_hash_begin(struct mvcc *m, kvs_revision rev, struct mvcc_hash **ret_hash);

/* Sums up to `records` more records of the file. KVS_E_AGAIN: call again; 0: complete; or fatal.
 * Any one thread at a time, e.g. a worker. */
KVS_MUST_USE int mvcc_hash_run(struct mvcc_hash *h, size_t records);

/* Frees; `ret_result` may be NULL. The thread that ran last. NULL is allowed. */
void mvcc_hash_end(struct mvcc_hash *h, struct mvcc_hash_result *ret_result);

/* ---- Snapshots ------------------------------------------------------------------------------- */

struct mvcc_snapshot {
    int fd; /* of a file without a name; the receiver closes it */
    uint64_t size_bytes;
    uint64_t index;
    uint64_t term;
    kvs_revision revision;
    kvs_revision compact_revision;
    uint64_t n_records; /* of all tables */
};

/* The environment behind the store, with a reference for a worker; backend_unref it. */
struct backend *mvcc_backend_ref(struct mvcc *m);

/* A consistent, verified copy of what is stored, for another member or a backup. Blocks; any
 * thread. KVS_E_IO, KVS_E_FULL, KVS_E_NOMEM; KVS_E_DAMAGED, which is the store's failure. */
KVS_MUST_USE int
mvcc_snapshot_take(struct backend *b, const char *dir, struct mvcc_snapshot *ret_snapshot);

/* What `txn` sees: `ret_snapshot` without descriptor and size. KVS_E_VERSION, KVS_E_DAMAGED. */
KVS_MUST_USE int mvcc_snapshot_look(struct backend_txn *txn, struct mvcc_snapshot *ret_snapshot);

/* Looks into a copy at `path`: `ret_snapshot` without the descriptor. Blocks; any thread.
 * KVS_E_VERSION, KVS_E_DAMAGED. */
KVS_MUST_USE int mvcc_snapshot_inspect(const char *path, struct mvcc_snapshot *ret_snapshot);

/* Verifies all of a copy. Blocks; any thread. KVS_E_DAMAGED, KVS_E_VERSION, KVS_E_IO, KVS_E_NOMEM;
 * `ret_error` (may be NULL) names the file and what is wrong. */
KVS_MUST_USE int mvcc_snapshot_verify(const char *path, struct kvs_error *ret_error);

/* The same for a file that will replace that of `m`, which then need not read it again. */
KVS_MUST_USE int mvcc_verify_replacement(const struct mvcc *m, const char *path);

/* Replaces the whole state by the copy at `path`, which moves into the store's directory (same
 * file system); generations in memory are forgotten, open reads keep what they see. Atomic: after
 * a crash it is the old state or the new. KVS_E_BUSY while mvcc_is_storing: nothing happened, try
 * after the next progress. KVS_E_VERSION, KVS_E_DAMAGED: refused, the old state is in place.
 * KVS_E_IO: fatal. */
KVS_MUST_USE int mvcc_install(struct mvcc *m, const char *path);

/* Checks the invariants of the structures in memory; aborts on a violation. For tests. */
void mvcc_check(const struct mvcc *m);

#endif
