/* Inside lib/backend only: the structs, and the translation of LMDB's error codes. */
#ifndef BACKEND_BACKEND_INT_H
#define BACKEND_BACKEND_INT_H

#include <lmdb.h>
#include <stdatomic.h>

#include "backend/backend.h"

/* Where the file is mapped; base NULL if that is not known. */
struct backend_map {
    void *base;
    size_t bytes;
};

struct backend_table_info {
    const char *name;
    unsigned flags;
};

extern const struct backend_table_info backend_tables[BACKEND_TABLE_COUNT];

#define BACKEND_SUM_BYTES     4
#define BACKEND_DIGESTS_BYTES (1 + 16 * BACKEND_TABLE_COUNT)

struct backend_digest {
    uint64_t sum; /* of the records' checksums */
    uint64_t count;
};

static inline void backend_digest_add(struct backend_digest *d, uint32_t sum, int sign)
{
    d->sum = sign > 0 ? d->sum + sum : d->sum - sum;
    d->count = sign > 0 ? d->count + 1 : d->count - 1;
}

struct backend {
    atomic_uint refs;
    atomic_int failure; /* first fatal code */
    _Atomic(const char *) damage;
    atomic_bool was_read;
    atomic_size_t n_scanned;  /* backend_note_scan */
    atomic_size_t n_released; /* n_scanned at the last backend_release_map */
    atomic_long minor_faults; /* of the process, when a scan last released the map */
    atomic_long major_faults; /* when a scan last looked */
    atomic_bool reads_ahead;
    bool sums;
    unsigned page_shift;
    struct backend_scrub *scrub; /* borrowed; the writer's */
    bool is_draft;
    uint64_t roots_sum; /* the writer's */
    MDB_env *env;
    MDB_dbi tables[BACKEND_TABLE_COUNT];
    struct backend_map map;
};

/* Looks up where the environment's file is mapped. */
void backend_find_map(struct backend *b);

/* Single records go through one cursor a table: the next key of a sorted batch is mostly in the
 * page where it stands, and need not be searched from the root. */
struct backend_txn {
    struct backend *backend;
    MDB_txn *txn;
    bool writes;
    MDB_cursor *cursors[BACKEND_TABLE_COUNT];

    /* With sums. */
    uint64_t file_bytes; /* at its start, or more */
    bool digests_changed;
    struct backend_digest digests[BACKEND_TABLE_COUNT];
};

struct backend_cursor {
    struct backend_txn *txn;
    enum backend_table table;
    MDB_cursor *cursor;

    /* With sums, in a snapshot. */
    struct kvs_view key; /* where it stands */
    bool from_first;     /* it has passed every record up to there */
    struct backend_digest seen;
};

/* Around calls of LMDB that read pages: see backend_is_inside. */
extern _Thread_local volatile bool backend_inside;

static inline void backend_enter(void)
{
    backend_inside = true;
}

static inline void backend_leave(void)
{
    backend_inside = false;
}

/* These two return LMDB's codes. */
int backend_open_cursor(struct backend_txn *txn, enum backend_table table, MDB_cursor **ret_cursor);
int backend_move_cursor(MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op);

static inline void backend_note_read(struct backend *b)
{
    if (!atomic_load_explicit(&b->was_read, memory_order_relaxed)) {
        atomic_store_explicit(&b->was_read, true, memory_order_relaxed);
    }
}

/* ---- sums.c ---- */

extern const struct kvs_view backend_key_digests;

uint32_t backend_sum(enum backend_table table, struct kvs_view key, struct kvs_view value);

/* Whether a record has no checksum; whether it counts in its table's digest. */
bool backend_is_bare(enum backend_table table, struct kvs_view key);
bool backend_is_digested(enum backend_table table, struct kvs_view key);

/* Takes the checksum off `value`. False if it is wrong. */
bool backend_unwrap(enum backend_table table, struct kvs_view key, struct kvs_view *value);

void backend_digests_encode(const struct backend_digest digests[BACKEND_TABLE_COUNT],
                            uint8_t to[BACKEND_DIGESTS_BYTES]);
KVS_MUST_USE int backend_digests_decode(struct kvs_view from,
                                        struct backend_digest ret_digests[BACKEND_TABLE_COUNT]);

/* Verifies a record that LMDB has returned. `ret_value` is without the checksum. */
KVS_MUST_USE int backend_check_record(struct backend_txn *txn,
                                      enum backend_table table,
                                      MDB_val key,
                                      MDB_val value,
                                      struct kvs_view *ret_value);

/* A search for `key` has left `cursor` at `next_key` (NULL: at the end). Verifies that the key lies
 * between that record and an intact one before it. Moves the cursor. */
KVS_MUST_USE int backend_check_gap(struct backend_txn *txn,
                                   enum backend_table table,
                                   MDB_cursor *cursor,
                                   struct kvs_view key,
                                   const MDB_val *next_key);

/* ---- txn.c, roots.c, scrub.c ---- */

/* After a commit, and before a write transaction. KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int backend_note_roots(struct backend *b);
KVS_MUST_USE int backend_check_roots(struct backend *b);

KVS_MUST_USE int backend_load_digests(struct backend_txn *txn);
KVS_MUST_USE int backend_store_digests(struct backend_txn *txn);

/* A record with this checksum was added (`sign` 1) or removed (-1). */
void backend_scrub_follow(
    struct backend_scrub *s, enum backend_table table, struct kvs_view key, uint32_t sum, int sign);

/* KVS_E_* for LMDB's result `rc` (or errno); a fatal one sticks to `b` (may be NULL). */
int backend_translate(struct backend *b, int rc);

/* Fills `ret_error` (may be NULL) with "what: LMDB's text"; returns `code`. */
int backend_describe(struct kvs_error *ret_error, int code, const char *what, int rc);

/* Opens the tables in an open transaction, or makes them if `create`; finds out whether they have
 * sums, and the size of a page. Returns LMDB's code. */
int backend_open_tables(struct backend *b, MDB_txn *txn, bool create);

static inline MDB_val backend_val(struct kvs_view view)
{
    return (MDB_val){.mv_size = view.len, .mv_data = (void *)(uintptr_t)view.data};
}

static inline struct kvs_view backend_view(MDB_val val)
{
    return (struct kvs_view){val.mv_data, val.mv_size};
}

#endif
