/* Inside lib/backend only: the structs, and the translation of LMDB's error codes. */
#ifndef BACKEND_BACKEND_INT_H
#define BACKEND_BACKEND_INT_H

#include <limits.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdatomic.h>

#include "backend/btree.h"
#include "backend/verify.h"

/* Where the file is mapped. */
struct backend_map {
    void *base;
    size_t bytes;
};

#define BACKEND_DATA_FILE "data.mdb"
#define BACKEND_SUMS_FILE "data.mdb.sums"

/* A verified commit. */
struct backend_state {
    atomic_uint refs;
    MDB_txn *pin; /* keeps LMDB from writing over its pages */
    uint64_t n_pages;
    uint64_t n_free;
    uint8_t meta[PAGES_META_BYTES];
    struct pages_tree trees[BACKEND_TABLE_COUNT];
};

struct backend {
    atomic_uint refs;
    atomic_int failure; /* first fatal code */
    _Atomic(const char *) damage;
    atomic_bool was_read;
    atomic_size_t n_scanned;         /* backend_note_scan */
    atomic_size_t n_released;        /* n_scanned at the last backend_release_map */
    atomic_long minor_faults;        /* of the process, when a scan last looked */
    atomic_long disk_reads;          /* likewise */
    _Atomic uint64_t mapped_bytes;   /* likewise */
    _Atomic uint64_t released_bytes; /* the same, after a scan last released the map */
    atomic_uint scan_slowness;       /* how often the distance between its looks has doubled */
    atomic_bool scan_overflowed;     /* it has mapped more than may stay mapped */
    atomic_bool scan_is_cold;        /* its last values came from the disk */
    atomic_bool reads_ahead;
    bool sums;
    unsigned page_shift;
    struct backend_options options; /* without its strings */
    char *sums_path;                /* NULL: the sums are not saved */
    struct verified file;           /* the writer's, except for the sums of a snapshot's pages */
    char found[PAGES_FAULT_BYTES];  /* the first damage that the writer found */
    unsigned unverified;            /* of a copy: a bit for each table that was not read yet */
    pthread_mutex_t lock;           /* for `state` */
    struct backend_state *state;
    atomic_uint n_readers;
    MDB_env *env;      /* NULL in a copy */
    bool is_abandoned; /* see calls.h */
    MDB_dbi tables[BACKEND_TABLE_COUNT];
    struct backend_map map;
};

/* Single records go through one cursor a table: the next key of a sorted batch is mostly in the
 * page where it stands, and need not be searched from the root. */
struct backend_table_use {
    struct btree_path path;

    /* In the write transaction. */
    MDB_cursor *cursor;
    bool has_deleted;
    uint64_t surrounded[PAGES_DEPTH_MAX]; /* the pages whose neighbours were checked last */
};

/* What the last call has found, if that was backend_get: a put often follows. */
struct backend_found {
    enum backend_table table;
    struct kvs_view key; /* empty: nothing */
    struct kvs_view value;
};

struct backend_txn {
    struct backend *backend;
    struct backend_state *state;
    bool writes;
    struct btree_cache cache;
    struct backend_table_use tables[BACKEND_TABLE_COUNT];

    /* In the write transaction. */
    MDB_txn *txn;
    uint8_t *checked; /* a bit for each page of `state` */
    struct backend_found found;
    bool changed;
    struct backend_digest digests[BACKEND_TABLE_COUNT];
};

struct backend_cursor {
    struct backend_txn *txn;
    enum backend_table table;
    MDB_cursor *cursor;     /* in the write transaction */
    struct btree_path path; /* in a snapshot */
};

static inline const uint8_t *backend_mapped(const struct backend *b, uint64_t page)
{
    return (const uint8_t *)b->map.base + (page << b->page_shift);
}

static inline bool backend_is_in_file(const struct backend_txn *txn, struct kvs_view bytes)
{
    uint64_t file_bytes = txn->state->n_pages << txn->backend->page_shift;
    uintptr_t at = (uintptr_t)bytes.data - (uintptr_t)txn->backend->map.base;

    return at <= file_bytes && bytes.len <= file_bytes - at;
}

static inline void backend_note_read(struct backend *b)
{
    if (!atomic_load_explicit(&b->was_read, memory_order_relaxed)) {
        atomic_store_explicit(&b->was_read, true, memory_order_relaxed);
    }
}

/* Verifies a record's checksum, if the environment has them. `ret_value` is without it. */
KVS_MUST_USE int backend_check_record(struct backend_txn *txn,
                                      enum backend_table table,
                                      struct kvs_view key,
                                      struct kvs_view value,
                                      struct kvs_view *ret_value);

/* What a call of LMDB does at a key. */
enum backend_reach { BACKEND_FINDS, BACKEND_MOVES, BACKEND_DELETES };

/* Checks the pages that such a call can read. KVS_E_DAMAGED, KVS_E_NOMEM. */
KVS_MUST_USE int backend_guard(struct backend_txn *txn,
                               enum backend_table table,
                               struct kvs_view key,
                               enum backend_reach reach);

/* Before the first read of a table. */
KVS_MUST_USE int backend_use_table(struct backend *b, enum backend_table table);

struct backend_state *backend_state_ref(struct backend *b);
void backend_state_unref(struct backend_state *state); /* NULL is allowed */

/* Makes b->file the state of new transactions. */
KVS_MUST_USE int backend_publish(struct backend *b);

/* Takes the result of a call of verify.h on b->file: damage becomes the failure of `b`. */
int backend_verified(struct backend *b, int err);

/* Writes a compacted copy to the empty file `fd`. */
KVS_MUST_USE int backend_copy_pages(struct backend *b, int fd);

/* False, with errno set, if it is too long. */
bool backend_path(const char *dir, const char *name, char path[PATH_MAX]);

bool backend_disk_is_full(const char *path);

/* KVS_E_* for LMDB's result `rc` (or errno); a fatal one sticks to `b` (may be NULL). */
int backend_translate(struct backend *b, int rc);

/* Fills `ret_error` (may be NULL) with "what: LMDB's text"; returns `code`. */
int backend_describe(struct kvs_error *ret_error, int code, const char *what, int rc);

static inline MDB_val backend_val(struct kvs_view view)
{
    return (MDB_val){.mv_size = view.len, .mv_data = (void *)(uintptr_t)view.data};
}

static inline struct kvs_view backend_view(MDB_val val)
{
    return (struct kvs_view){val.mv_data, val.mv_size};
}

#endif
