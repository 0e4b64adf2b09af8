/* The environment: opening, reference counts, sizes.
 *
 * Flags: full sync (never NOSYNC, MAPASYNC or WRITEMAP: a power cut would leave a broken file),
 * NOTLS so that a snapshot belongs to an object and not to a thread, NORDAHEAD because access is
 * by key and the file may be larger than memory. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "backend/backend_int.h"
#include "base/alloc.h"
#include "base/assert.h"

/* The map's size is address space, not memory. */
#define BACKEND_MAP_MIN_BYTES ((uint64_t)1 << 30)
#ifndef BACKEND_MAP_MAX_BYTES /* given where there is less address space: under valgrind */
#define BACKEND_MAP_MAX_BYTES ((uint64_t)16 << 40)
#endif
#define BACKEND_DEFAULT_READERS_MAX 1024

_Thread_local volatile bool backend_inside;

const struct backend_table_info backend_tables[BACKEND_TABLE_COUNT] = {
    [BACKEND_META] = {"meta", 0},
    [BACKEND_CUR] = {"cur", 0},
    [BACKEND_HIST] = {"hist", 0},
    [BACKEND_IDX] = {"idx", MDB_DUPSORT | MDB_DUPFIXED},
    [BACKEND_LEASE_KEYS] = {"lease_keys", 0},
    [BACKEND_LEASES] = {"leases", 0},
    [BACKEND_MEMBERS] = {"members", 0},
    [BACKEND_ALARMS] = {"alarms", 0},
    [BACKEND_AUTH] = {"auth", 0},
};

static int backend_code(int rc)
{
    switch (rc) {
    case 0:
        return 0;
    case MDB_NOTFOUND:
        return KVS_E_NOT_FOUND;
    case ENOMEM:
        return KVS_E_NOMEM;
    case MDB_READERS_FULL:
        return KVS_E_TOO_LONG;
    case MDB_MAP_FULL:
    case ENOSPC:
    case EDQUOT:
        return KVS_E_FULL;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_INCOMPATIBLE:
    case MDB_CURSOR_FULL:
    case MDB_PAGE_FULL:
    case MDB_BAD_TXN: /* these three: the list of tables or a meta page cannot be read */
    case MDB_BAD_DBI:
    case MDB_MAP_RESIZED:
        return KVS_E_DAMAGED;
    case MDB_VERSION_MISMATCH:
        return KVS_E_VERSION;
    case MDB_BAD_VALSIZE:
        return KVS_E_INVALID;
    default:
        return KVS_E_IO;
    }
}

bool backend_has_room(const char *dir, uint64_t bytes)
{
    struct statvfs disk;

    return statvfs(dir, &disk) != 0 || disk.f_blocks == 0 ||
           (uint64_t)disk.f_bavail * disk.f_frsize >= bytes;
}

static bool backend_disk_is_full(const char *path)
{
    return !backend_has_room(path, 64 * 1024);
}

/* A full disk cuts a write short, which LMDB tells as EIO. */
static bool backend_was_cut_short(const struct backend *b, int rc)
{
    const char *path;

    return rc == EIO && b != NULL && mdb_env_get_path(b->env, &path) == 0 &&
           backend_disk_is_full(path);
}

int backend_translate(struct backend *b, int rc)
{
    int code = backend_was_cut_short(b, rc) ? KVS_E_FULL : backend_code(rc);
    int none = 0;

    if (b != NULL && kvs_err_is_fatal(code)) {
        (void)atomic_compare_exchange_strong(&b->failure, &none, code);
    }
    return code;
}

int backend_set_damaged(struct backend *b, const char *what)
{
    const char *none = NULL;

    (void)atomic_compare_exchange_strong(&b->damage, &none, what);
    return backend_translate(b, MDB_CORRUPTED);
}

int backend_damaged(struct backend_txn *txn, const char *what)
{
    return backend_set_damaged(txn->backend, what);
}

const char *backend_damage(const struct backend *b)
{
    const char *what = atomic_load(&b->damage);

    return what != NULL ? what : "a page is malformed";
}

bool backend_is_inside(void)
{
    return backend_inside;
}

int backend_describe(struct kvs_error *ret_error, int code, const char *what, int rc)
{
    if (ret_error != NULL) {
        ret_error->code = code;
        (void)snprintf(ret_error->msg, sizeof ret_error->msg, "%s: %s", what, mdb_strerror(rc));
    }
    return code;
}

int backend_open_tables(struct backend *b, MDB_txn *txn, bool create)
{
    MDB_val key = backend_val(backend_key_digests);
    MDB_val value;
    MDB_stat stat;
    int rc = mdb_env_stat(b->env, &stat);

    for (int i = 0; rc == 0 && i < BACKEND_TABLE_COUNT; i++) {
        unsigned flags = backend_tables[i].flags | (create ? MDB_CREATE : 0);

        rc = mdb_dbi_open(txn, backend_tables[i].name, flags, &b->tables[i]);
    }
    if (rc != 0) {
        return rc == MDB_NOTFOUND ? MDB_CORRUPTED : rc;
    }
    b->page_shift = (unsigned)__builtin_ctz(stat.ms_psize);
    rc = mdb_get(txn, b->tables[BACKEND_META], &key, &value);
    b->sums = rc == 0;
    return rc == MDB_NOTFOUND ? 0 : rc;
}

/* Tables are only made in a new environment: elsewhere a missing one is damage. */
static int backend_set_up_tables(struct backend *b, bool sums)
{
    struct backend_txn t = {.backend = b, .writes = true};
    int rc = mdb_txn_begin(b->env, NULL, 0, &t.txn);
    bool is_new = rc == 0 && mdb_txn_id(t.txn) == 1;

    if (rc != 0) {
        return rc;
    }
    rc = backend_open_tables(b, t.txn, is_new);
    if (rc == 0 && is_new && sums) {
        b->sums = true;
        rc = backend_store_digests(&t) == 0 ? 0 : ENOMEM; /* nothing is written before the commit */
    }
    if (rc != 0) {
        mdb_txn_abort(t.txn);
        return rc;
    }
    return mdb_txn_commit(t.txn);
}

/* Twice what the file system holds: the disk is full before the map is, also when it has been
 * enlarged a little. A larger disk counts from the next start on. */
static uint64_t backend_map_size(const char *dir)
{
    struct statvfs fs;
    uint64_t bytes = BACKEND_MAP_MAX_BYTES;

    if (statvfs(dir, &fs) == 0 && fs.f_frsize > 0 && fs.f_blocks < bytes / 2 / fs.f_frsize) {
        bytes = 2 * (uint64_t)fs.f_blocks * fs.f_frsize;
    }
    return bytes > BACKEND_MAP_MIN_BYTES ? bytes & ~(BACKEND_MAP_MIN_BYTES - 1)
                                         : BACKEND_MAP_MIN_BYTES;
}

/* A process may be allowed less address space than it could use. */
static int
backend_open_env(struct backend *b, const struct backend_options *o, unsigned readers_max)
{
    uint64_t map_bytes = o->map_bytes > 0 ? o->map_bytes : backend_map_size(o->dir);
    int rc;

    for (;;) {
        if ((rc = mdb_env_create(&b->env)) != 0 ||
            (rc = mdb_env_set_mapsize(b->env, map_bytes)) != 0 ||
            (rc = mdb_env_set_maxdbs(b->env, BACKEND_TABLE_COUNT)) != 0 ||
            (rc = mdb_env_set_maxreaders(b->env, readers_max)) != 0) {
            return rc;
        }
        rc = o->draft != NULL
                 ? mdb_env_open(b->env, o->draft, MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOSYNC, 0600)
                 : mdb_env_open(b->env, o->dir, MDB_NOTLS | MDB_NORDAHEAD, 0600);
        if (rc != ENOMEM || map_bytes <= BACKEND_MAP_MIN_BYTES) {
            return rc;
        }
        mdb_env_close(b->env);
        b->env = NULL;
        map_bytes /= 2;
    }
}

static int backend_setup(struct backend *b, const struct backend_options *o, const char **ret_what)
{
    unsigned readers_max = o->readers_max > 0 ? o->readers_max : BACKEND_DEFAULT_READERS_MAX;
    int dead;
    int rc;

    *ret_what = "cannot open the database";
    if (backend_disk_is_full(o->dir)) {
        return ENOSPC; /* LMDB would die of SIGBUS, its lock file being mapped */
    }
    if ((rc = backend_open_env(b, o, readers_max)) != 0) {
        return rc;
    }
    /* Slots of a process that was killed would keep its pages for ever. */
    (void)mdb_reader_check(b->env, &dead);
    *ret_what = "cannot open the database's tables";
    return backend_set_up_tables(b, o->sums);
}

int backend_open(const struct backend_options *options,
                 struct backend **ret_backend,
                 struct kvs_error *ret_error)
{
    struct backend *b;
    const char *what;
    int rc;

    if (mkdir(options->dir, 0700) != 0 && errno != EEXIST) {
        return backend_describe(ret_error, KVS_E_IO, "cannot create the data directory", errno);
    }
    b = kvs_calloc(1, sizeof *b);
    if (b == NULL) {
        return backend_describe(ret_error, KVS_E_NOMEM, "cannot open the database", ENOMEM);
    }
    atomic_init(&b->refs, 1);
    rc = backend_setup(b, options, &what);
    if (rc != 0) {
        backend_unref(b);
        return backend_describe(ret_error, backend_code(rc), what, rc);
    }
    b->is_draft = options->draft != NULL;
    rc = backend_note_roots(b);
    if (rc != 0) {
        backend_unref(b);
        return backend_describe(ret_error, rc, "cannot read the database",
                                rc == KVS_E_NOMEM ? ENOMEM : MDB_CORRUPTED);
    }
    backend_find_map(b);
    *ret_backend = b;
    return 0;
}

struct backend *backend_ref(struct backend *b)
{
    atomic_fetch_add_explicit(&b->refs, 1, memory_order_relaxed);
    return b;
}

void backend_unref(struct backend *b)
{
    if (b == NULL || atomic_fetch_sub_explicit(&b->refs, 1, memory_order_acq_rel) != 1) {
        return;
    }
    if (b->env != NULL) {
        mdb_env_close(b->env);
    }
    kvs_free(b);
}

unsigned backend_refs(const struct backend *b)
{
    return atomic_load(&b->refs);
}

int backend_failure(const struct backend *b)
{
    return atomic_load(&b->failure);
}

/* Free pages are listed in table 0, one record per transaction that freed them, the first word
 * being their number. */
static int backend_count_free(MDB_txn *txn, uint64_t *ret_pages)
{
    uint64_t pages = 0;
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val data;
    int rc = mdb_cursor_open(txn, 0, &cursor);

    if (rc == 0) {
        while ((rc = backend_move_cursor(cursor, &key, &data, MDB_NEXT)) == 0) {
            size_t n;

            if (data.mv_size < sizeof n) {
                rc = MDB_CORRUPTED;
                break;
            }
            memcpy(&n, data.mv_data, sizeof n);
            pages += n;
        }
        mdb_cursor_close(cursor);
    }
    *ret_pages = pages;
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int backend_measure(struct backend *b, MDB_txn *txn, struct backend_size *size)
{
    uint64_t free_pages;
    MDB_envinfo info;
    MDB_stat stat;
    int rc = mdb_env_info(b->env, &info);

    for (size_t i = 0; rc == 0 && i < BACKEND_TABLE_COUNT; i++) {
        rc = mdb_stat(txn, b->tables[i], &stat);
        size->table_bytes[i] =
            (uint64_t)(stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages) *
            stat.ms_psize;
    }
    if (rc == 0) {
        rc = backend_count_free(txn, &free_pages);
    }
    if (rc == 0 && free_pages > info.me_last_pgno) {
        rc = MDB_CORRUPTED;
    }
    if (rc == 0) {
        size->file_bytes = ((uint64_t)info.me_last_pgno + 1) * stat.ms_psize;
        size->in_use_bytes = size->file_bytes - free_pages * stat.ms_psize;
    }
    return rc;
}

int backend_get_size(struct backend *b, struct backend_size *ret_size)
{
    struct backend_size size = {0};
    MDB_txn *txn;
    int rc = mdb_txn_begin(b->env, NULL, MDB_RDONLY, &txn);

    if (rc == 0) {
        rc = backend_measure(b, txn, &size);
        mdb_txn_abort(txn);
    }
    if (rc != 0) {
        return backend_translate(b, rc);
    }
    *ret_size = size;
    return 0;
}
