/* The store's file: an LMDB environment with a fixed set of tables, in words that know nothing of
 * LMDB. What the bytes mean is the business of lib/mvcc (docs/internals/format.md).
 *
 * One writer at a time, any number of readers, each on its own consistent snapshot. Every commit
 * is synced before it returns. An input/output error is sticky: whatever wrote before it may be on
 * disk or not, so the process has to stop (kvs_err_is_fatal).
 *
 * In an environment with sums, each record has a checksum over its table, key and value, and each
 * table a digest of these. Callers see neither. In any environment, reads and writes verify the
 * pages that they use, and fail with KVS_E_DAMAGED, which is sticky too. */
#ifndef BACKEND_BACKEND_H
#define BACKEND_BACKEND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "kvstore/types.h"

struct backend;
struct backend_txn;
struct backend_cursor;

/* Longest key of a table, and longest value of a table with duplicates. */
#define BACKEND_KEY_MAX 511

/* The first five belong to lib/mvcc; the others to the modules of their names, which write them
 * through mvcc_meta_put so that they commit together with the data they go with. */
enum backend_table {
    BACKEND_META,
    BACKEND_CUR,
    BACKEND_HIST,
    BACKEND_IDX, /* sorted duplicates of equal size; stays empty in an environment with sums */
    BACKEND_LEASE_KEYS,
    BACKEND_LEASES,
    BACKEND_MEMBERS,
    BACKEND_ALARMS,
    BACKEND_AUTH,
    BACKEND_TABLE_COUNT,
};

/* For environments without sums: false if the record is damaged. */
typedef bool (*backend_record_fn)(enum backend_table table,
                                  struct kvs_view key,
                                  struct kvs_view value);

struct backend_options {
    const char *dir; /* made with mode 0700 if it does not exist; copied */
    size_t
        map_bytes; /* address space for the file, a bound of its size; 0: the disk's size twice */
    unsigned readers_max; /* snapshots open at a time; 0: 1024 */
    bool sums;            /* of an environment that is created; an existing one stays as it is */
    /* Instead of the environment of `dir`, a file at this path that is made for backend_replace:
     * its commits are not synced. NULL: none. */
    const char *draft;
    backend_record_fn check; /* may be NULL */
    /* From this size on, the sums of the pages are saved in `dir`, and spare the next backend_open
     * the reading of the whole file, unless `verify` is set. 0: never. */
    uint64_t large_bytes;
    bool verify;
};

/* The one record of BACKEND_META that never has a checksum, so that every release can read it. */
extern const struct kvs_view backend_key_format;

struct backend_size {
    uint64_t file_bytes;                       /* pages in the file, free ones included */
    uint64_t in_use_bytes;                     /* pages that hold data */
    uint64_t table_bytes[BACKEND_TABLE_COUNT]; /* of these, by table */
};

/* Verifies and opens the environment in `dir`, or creates it.
 * The result has one reference. One open environment per directory and process.
 * KVS_E_IO, KVS_E_DAMAGED, KVS_E_VERSION, KVS_E_NOMEM; `ret_error` (may be NULL) has words. */
KVS_MUST_USE int backend_open(const struct backend_options *options,
                              struct backend **ret_backend,
                              struct kvs_error *ret_error);

/* Closes and opens LMDB, which frees the pages of its largest transaction. No transaction may be
 * open, and no other thread may use `b`. Errors as backend_open. */
KVS_MUST_USE int backend_reopen(struct backend *b, const char *dir);

/* Whether the process has the address space to open one more file of this size. */
bool backend_can_map(uint64_t file_bytes);

/* One more reference; returns `b`. Any thread. */
struct backend *backend_ref(struct backend *b);

/* Closes with the last reference; all transactions must have ended. NULL is allowed. Any thread. */
void backend_unref(struct backend *b);

/* 0, or the fatal code of the first failure. Any thread. */
int backend_failure(const struct backend *b);

/* What was found, if that failure is KVS_E_DAMAGED; valid as long as `b`. Any thread. */
const char *backend_damage(const struct backend *b);

/* Makes KVS_E_DAMAGED the failure of the environment, and returns it. `what`: static storage. */
int backend_damaged(struct backend_txn *txn, const char *what);
int backend_set_damaged(struct backend *b, const char *what);

/* True while the calling thread runs code of LMDB, which can crash on a damaged page.
 * Async-signal-safe. */
bool backend_is_inside(void);

bool backend_has_sums(const struct backend_txn *txn);

/* A snapshot of what is committed now. May be used by any one thread at a time.
 * KVS_E_TOO_LONG if readers_max are open, KVS_E_NOMEM, or a fatal code. Any thread. */
KVS_MUST_USE int backend_read_begin(struct backend *b, struct backend_txn **ret_txn);

/* Another reader of what the snapshot `of` sees, for another thread. Errors likewise. */
KVS_MUST_USE int backend_read_again(const struct backend_txn *of, struct backend_txn **ret_txn);

/* The write transaction; ends with backend_commit or backend_end. No other may be open.
 * One thread from begin to end. KVS_E_NOMEM or a fatal code. */
KVS_MUST_USE int backend_write_begin(struct backend *b, struct backend_txn **ret_txn);

/* Writes and syncs; `txn` is gone whatever the result. KVS_E_IO, KVS_E_FULL, KVS_E_DAMAGED:
 * fatal and sticky. After KVS_E_NOMEM it may be on disk, and nothing more may be written. */
KVS_MUST_USE int backend_commit(struct backend_txn *txn);

/* Ends a snapshot, or throws a write transaction away. NULL is allowed. */
void backend_end(struct backend_txn *txn);

/* `ret_value` views the file: valid until the transaction ends, and in a write transaction until
 * the next write. KVS_E_NOT_FOUND. */
KVS_MUST_USE int backend_get(struct backend_txn *txn,
                             enum backend_table table,
                             struct kvs_view key,
                             struct kvs_view *ret_value);

#define BACKEND_LOCATE_MAX 16

/* Where a record probably is. All zero: unknown. */
struct backend_place {
    const uint8_t *node;
    const uint8_t *page_end;
};

/* For reading many records of BACKEND_HIST faster: finds the place of each key, of at least 8
 * bytes. The places and their values are valid until the transaction ends. With `scratch`, which
 * may be NULL, a long scan is faster still, but they end also when `scratch` is used again. */
void backend_locate(struct backend_txn *txn,
                    const struct kvs_view *keys,
                    size_t n,
                    struct buf *scratch,
                    struct backend_place *ret_places);

/* As backend_get for a record of BACKEND_HIST that has to exist. */
KVS_MUST_USE int backend_get_at(struct backend_txn *txn,
                                struct kvs_view key,
                                struct backend_place place,
                                struct kvs_view *ret_value);

/* Adds or replaces (a table with duplicates: adds). Copies. KVS_E_FULL, KVS_E_IO, KVS_E_NOMEM;
 * after an error only backend_end is left. */
KVS_MUST_USE int backend_put(struct backend_txn *txn,
                             enum backend_table table,
                             struct kvs_view key,
                             struct kvs_view value);

/* As backend_put for a key after all keys of the table: no search, full pages. */
KVS_MUST_USE int backend_append(struct backend_txn *txn,
                                enum backend_table table,
                                struct kvs_view key,
                                struct kvs_view value);

/* Removes the key with all its values. KVS_E_NOT_FOUND if there is none. */
KVS_MUST_USE int
backend_delete(struct backend_txn *txn, enum backend_table table, struct kvs_view key);

/* Removes one of the values of `key` in a table with duplicates. KVS_E_NOT_FOUND. */
KVS_MUST_USE int backend_delete_dup(struct backend_txn *txn,
                                    enum backend_table table,
                                    struct kvs_view key,
                                    struct kvs_view value);

/* Records in the table as of the transaction: O(1). */
uint64_t backend_count(struct backend_txn *txn, enum backend_table table);

/* Pages used and free as of the last commit. Any thread. */
KVS_MUST_USE int backend_get_size(struct backend *b, struct backend_size *ret_size);

/* Drops the process's reference to the pages of the mapped file (they stay in the kernel's cache
 * and are mapped again when touched). After a batch of writes, so that a process does not grow to
 * the size of its file. Any thread; readers may be at work. */
void backend_release_map(struct backend *b);

/* A scan is about to read `n` more values. A long one does not leave the whole file mapped, and
 * reads ahead if the file is not in the page cache. Any thread. */
void backend_note_scan(struct backend_txn *txn, size_t n);

/* True if anything was read since the last call. Any thread. */
bool backend_take_was_read(struct backend *b);

/* The addresses of a thread's heap; all zero at first. */
struct backend_heap {
    uintptr_t begin;
    uintptr_t end;
};

/* Lets the heap of the calling thread have huge pages until it is released. Before each large write
 * transaction of that thread; the first call costs about a thousand page faults. */
void backend_prepare_heap(struct backend_heap *h);

/* Gives free blocks of the heap back to the system. They cost page faults when they are needed
 * again: not while much is written. Any thread. */
void backend_release_heap(const struct backend_heap *h);

/* References held; exact as long as only the caller's thread takes new ones. */
unsigned backend_refs(const struct backend *b);

/* Cursors end before their transaction. Each call that moves returns KVS_E_NOT_FOUND past the
 * last record; views as those of backend_get. */
KVS_MUST_USE int backend_cursor_open(struct backend_txn *txn,
                                     enum backend_table table,
                                     struct backend_cursor **ret_cursor);
void backend_cursor_close(struct backend_cursor *c); /* NULL is allowed */

/* To the first record with a key >= `key` (an empty key: the first of the table). */
KVS_MUST_USE int backend_seek(struct backend_cursor *c,
                              struct kvs_view key,
                              struct kvs_view *ret_key,
                              struct kvs_view *ret_value);

/* To the next key; in a table with duplicates to its first value. */
KVS_MUST_USE int
backend_next(struct backend_cursor *c, struct kvs_view *ret_key, struct kvs_view *ret_value);

/* The key `n` places before the first that is >= `key` (an empty key: before the table's end).
 * KVS_E_NOT_FOUND: there are fewer. Only in a snapshot; the cursor needs a seek afterwards. */
KVS_MUST_USE int backend_key_before(struct backend_cursor *c,
                                    struct kvs_view key,
                                    uint64_t n,
                                    struct kvs_view *ret_key);

/* To the last record of the table. Only in the write transaction. */
KVS_MUST_USE int
backend_last(struct backend_cursor *c, struct kvs_view *ret_key, struct kvs_view *ret_value);

/* To the first value >= `value` of exactly `key`, in a table with duplicates. */
KVS_MUST_USE int backend_seek_dup(struct backend_cursor *c,
                                  struct kvs_view key,
                                  struct kvs_view value,
                                  struct kvs_view *ret_value);

/* To the next value of the same key. Only in the write transaction. */
KVS_MUST_USE int backend_next_dup(struct backend_cursor *c, struct kvs_view *ret_value);

/* A consistent, compacted copy of the environment in a new file of `dir` that has no name any
 * more; the caller closes the descriptor. Blocks for the copy; writers go on. Any thread.
 * KVS_E_IO, KVS_E_FULL (not sticky: the environment itself is unharmed). */
KVS_MUST_USE int backend_copy(struct backend *b, const char *dir, int *ret_fd, uint64_t *ret_bytes);

/* Puts a compacted copy of the environment in its own place in `dir`, as backend_replace does: no
 * transaction may have been committed since, nor be until it is opened anew. Blocks for the copy;
 * readers go on. Any thread. KVS_E_IO, KVS_E_FULL: everything is as it was, unless `ret_replaced`
 * says otherwise. */
KVS_MUST_USE int backend_shrink(struct backend *b, const char *dir, bool *ret_replaced);

/* Opens a copy for reading only, without locks, e.g. to look into it before it is installed.
 * The one transaction that may be used is `ret_txn`; both go with backend_copy_close.
 * KVS_E_DAMAGED if it is no such file, KVS_E_VERSION, KVS_E_IO, KVS_E_NOMEM. Any thread. */
KVS_MUST_USE int
backend_copy_open(const char *path, struct backend **ret_backend, struct backend_txn **ret_txn);
void backend_copy_close(struct backend *b, struct backend_txn *txn);

/* Moves the file at `path` (same file system) into `dir` in place of the environment's data,
 * synced, atomically: a crash leaves the old or the new. An environment that is open there goes
 * on with the old data until it is closed; open a new one afterwards. KVS_E_IO. */
KVS_MUST_USE int backend_replace(const char *dir, const char *path);

/* False if the file system of `dir` has less than `bytes` free. */
bool backend_has_room(const char *dir, uint64_t bytes);

/* Verifies the file at `path`, which nobody writes, whatever it contains. If it is to replace an
 * environment, `options` are those of that one, which then need not read it again; otherwise they
 * have only `check`. Blocks; any thread. Errors as backend_open. */
KVS_MUST_USE int backend_verify(const char *path,
                                const struct backend_options *options,
                                struct kvs_error *ret_error);

/* Verifies about `bytes` more of an open environment. KVS_E_AGAIN: there is more; 0: the pass is
 * complete, and the next call begins another. KVS_E_DAMAGED, KVS_E_NOMEM. The writer's thread,
 * outside of its transactions. */
KVS_MUST_USE int backend_scrub_step(struct backend *b, uint64_t bytes);

#endif
