/* Opening and closing an environment. LMDB sees a file only after it was verified.
 *
 * Flags: full sync (never NOSYNC, MAPASYNC or WRITEMAP: a power cut would leave a broken file),
 * NOTLS so that a snapshot belongs to an object and not to a thread, NORDAHEAD because access is
 * by key and the file may be larger than memory. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "backend/calls.h"
#include "backend/faults.h"
#include "backend/resident.h"
#include "base/alloc.h"
#include "base/assert.h"

/* The map's size is address space, not memory. */
#define BACKEND_MAP_MIN_BYTES ((uint64_t)1 << 30)
#ifndef BACKEND_MAP_MAX_BYTES /* given where many stores share little address space */
#define BACKEND_MAP_MAX_BYTES ((uint64_t)16 << 40)
#endif
#define MAP_UNIT_BYTES ((uint64_t)64 << 20)

enum { READERS_MAX = 1024, MAIN_TABLE = 1 /* LMDB's handle of the list of tables */ };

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

/* The smallest map in which a file can go on growing. */
static uint64_t map_needed(uint64_t file_bytes)
{
    return (file_bytes + file_bytes / 4 + 2 * MAP_UNIT_BYTES) & ~(MAP_UNIT_BYTES - 1);
}

/* Under `ulimit -v`, the heap needs room too, and so does a second file while one is replaced. */
static uint64_t map_wanted(const char *dir, uint64_t needed)
{
    uint64_t bytes = backend_map_size(dir);
    struct rlimit limit;

    if (getrlimit(RLIMIT_AS, &limit) == 0 && limit.rlim_cur / 4 < bytes) {
        bytes = limit.rlim_cur / 4 & ~(MAP_UNIT_BYTES - 1);
    }
    return bytes > needed ? bytes : needed;
}

bool backend_can_map(uint64_t file_bytes)
{
    size_t bytes = map_needed(file_bytes) + MAP_UNIT_BYTES;
    void *probe = mmap(NULL, bytes, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    return probe != MAP_FAILED && munmap(probe, bytes) == 0;
}

/* The kernel refuses a map that is too large with ENOMEM, and valgrind with EINVAL. */
static int open_env(struct backend *b, const char *dir, const char *draft)
{
    uint64_t needed = map_needed(b->file.pages.n_pages * b->file.pages.page_bytes);
    uint64_t bytes = b->options.map_bytes > 0 ? b->options.map_bytes : map_wanted(dir, needed);
    mdb_filehandle_t fd;
    int rc;

    for (;; bytes = bytes / 2 > needed ? bytes / 2 & ~(MAP_UNIT_BYTES - 1) : needed) {
        if ((rc = mdb_env_create(&b->env)) != 0 || (rc = mdb_env_set_mapsize(b->env, bytes)) != 0 ||
            (rc = mdb_env_set_assert(b->env, call_on_assert)) != 0 ||
            (rc = mdb_env_set_maxdbs(b->env, BACKEND_TABLE_COUNT)) != 0 ||
            (rc = mdb_env_set_maxreaders(b->env, b->options.readers_max + 2)) != 0) {
            return rc;
        }
        rc = draft != NULL
                 ? mdb_env_open(b->env, draft, MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOSYNC, 0600)
                 : mdb_env_open(b->env, dir, MDB_NOTLS | MDB_NORDAHEAD, 0600);
        if (rc == 0 && mdb_env_get_fd(b->env, &fd) == 0) {
            (void)fcntl(fd, F_SETFD, FD_CLOEXEC); /* LMDB leaves that to its caller */
        }
        if ((rc != ENOMEM && rc != EINVAL) || bytes <= needed) {
            return rc;
        }
        mdb_env_close(b->env);
        b->env = NULL;
    }
}

static int put_first_digests(struct backend *b, MDB_txn *txn)
{
    uint8_t bytes[BACKEND_SUM_BYTES + BACKEND_DIGESTS_BYTES];
    uint8_t *digests = bytes + BACKEND_SUM_BYTES;
    MDB_val key = backend_val(backend_key_digests);
    MDB_val value = {sizeof bytes, bytes};

    backend_digests_encode(b->file.digests, digests);
    store_le32(bytes, backend_sum(BACKEND_META, backend_key_digests,
                                  view_make(digests, BACKEND_DIGESTS_BYTES)));
    return mdb_put(txn, b->tables[BACKEND_META], &key, &value, 0);
}

/* Tables are only made in a new environment: elsewhere a missing one is damage. */
static int open_tables(struct backend *b, bool is_new)
{
    MDB_txn *txn = NULL;
    int rc = mdb_txn_begin(b->env, NULL, 0, &txn);

    for (int i = 0; rc == 0 && i < BACKEND_TABLE_COUNT; i++) {
        rc = mdb_dbi_open(txn, backend_tables[i].name,
                          backend_tables[i].flags | (is_new ? MDB_CREATE : 0), &b->tables[i]);
    }
    if (rc == 0 && is_new && b->options.sums) {
        rc = put_first_digests(b, txn);
    }
    if (rc != 0) {
        mdb_txn_abort(txn);
        return rc == MDB_NOTFOUND ? MDB_CORRUPTED : rc;
    }
    return mdb_txn_commit(txn);
}

/* LMDB does not say where its map is, but returns pointers into it: here to the first key in the
 * list of tables, which has one page. */
static int find_map(struct backend *b)
{
    struct pages *p = &b->file.pages;
    uint64_t at = p->main.root * p->page_bytes;
    MDB_cursor *cursor = NULL;
    MDB_envinfo info;
    MDB_val key;
    uint8_t offset[2];
    bool found = p->main.depth == 1 && pages_read(p, at + PAGE_HEAD, offset, sizeof offset) == 0 &&
                 mdb_env_info(b->env, &info) == 0 &&
                 mdb_cursor_open(b->state->pin, MAIN_TABLE, &cursor) == 0 &&
                 mdb_cursor_get(cursor, &key, NULL, MDB_FIRST) == 0;

    mdb_cursor_close(cursor);
    if (!found) {
        return pages_fault(p, "the list of tables cannot be read");
    }
    b->map = (struct backend_map){(uint8_t *)key.mv_data - NODE_HEAD - pages_u16(offset) - at,
                                  info.me_mapsize};
    return faults_watch(b);
}

static int take_state(struct backend *b)
{
    b->sums = b->file.has_digests;
    b->page_shift = (unsigned)__builtin_ctzll(b->file.pages.page_bytes);
    return backend_publish(b);
}

/* LMDB maps its lock file and trusts it. No other process shares the store, so the file need not
 * keep a name, by which it could be damaged. */
static int remove_lock_file(const char *dir)
{
    char path[PATH_MAX];

    return backend_path(dir, "lock.mdb", path) && (unlink(path) == 0 || errno == ENOENT) ? 0
                                                                                         : errno;
}

static int
attach(struct backend *b, const char *dir, const char *draft, struct kvs_error *ret_error)
{
    bool is_new = b->file.pages.txn_id == 0;
    int err;
    /* On a full disk LMDB would die of SIGBUS, its lock file being mapped. */
    int rc = backend_disk_is_full(dir) ? ENOSPC : remove_lock_file(dir);

    if (rc == 0 && (rc = open_env(b, dir, draft)) == 0 && (rc = remove_lock_file(dir)) == 0) {
        rc = open_tables(b, is_new);
    }
    if (rc != 0) {
        return backend_describe(ret_error, backend_translate(NULL, rc), "cannot open the database",
                                rc);
    }
    if ((err = is_new ? verify_commit(&b->file) : 0) == 0 && (err = take_state(b)) == 0) {
        err = find_map(b);
    }
    return verify_report(&b->file, err, ret_error);
}

static void detach(struct backend *b)
{
    backend_state_unref(b->state);
    if (b->map.base != NULL) {
        faults_unwatch(b);
    }
    if (b->env != NULL && !b->is_abandoned) {
        mdb_env_close(b->env);
    } else if (b->map.base != NULL) {
        (void)munmap(b->map.base, b->map.bytes);
    }
    b->state = NULL;
    b->env = NULL;
    b->map = (struct backend_map){0};
}

/* NULL if out of memory. */
static struct backend *backend_new(const char *path, int flags)
{
    struct backend *b = kvs_calloc(1, sizeof *b);

    if (b != NULL) {
        atomic_init(&b->refs, 1);
        b->lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        b->options.readers_max = READERS_MAX;
        b->file.pages.fd = open(path, flags | O_CLOEXEC, 0600);
    }
    return b;
}

static int
open_verified(struct backend *b, const struct backend_options *o, struct kvs_error *ret_error)
{
    char path[PATH_MAX];
    struct stat st;
    int err = 0;

    if (b->file.pages.fd < 0 || fstat(b->file.pages.fd, &st) != 0) {
        return backend_describe(ret_error, backend_translate(NULL, errno),
                                "cannot open the database", errno);
    }
    b->options =
        (struct backend_options){.map_bytes = o->map_bytes,
                                 .readers_max = o->readers_max > 0 ? o->readers_max : READERS_MAX,
                                 .sums = o->sums,
                                 .large_bytes = o->large_bytes};
    b->file.check = o->check;
    if (o->large_bytes > 0 && backend_path(o->dir, BACKEND_SUMS_FILE, path)) {
        b->sums_path = kvs_strdup(path);
        err = b->sums_path != NULL ? 0 : KVS_E_NOMEM;
    }
    if (err == 0 && st.st_size > 0) {
        err = verify_whole(
            &b->file, o->verify || (uint64_t)st.st_size < o->large_bytes ? NULL : b->sums_path);
    }
    return err != 0 ? verify_report(&b->file, err, ret_error)
                    : attach(b, o->dir, o->draft, ret_error);
}

int backend_open(const struct backend_options *options,
                 struct backend **ret_backend,
                 struct kvs_error *ret_error)
{
    char path[PATH_MAX];
    struct backend *b;
    int err;

    if (!backend_path(options->dir, BACKEND_DATA_FILE, path) ||
        (mkdir(options->dir, 0700) != 0 && errno != EEXIST)) {
        return backend_describe(ret_error, KVS_E_IO, "cannot create the data directory", errno);
    }
    b = backend_new(options->draft != NULL ? options->draft : path, O_RDONLY | O_CREAT);
    if (b == NULL) {
        return backend_describe(ret_error, KVS_E_NOMEM, "cannot open the database", ENOMEM);
    }
    err = open_verified(b, options, ret_error);
    if (err != 0) {
        backend_unref(b);
        return err;
    }
    *ret_backend = b;
    return 0;
}

int backend_reopen(struct backend *b, const char *dir)
{
    char path[PATH_MAX];
    struct stat st;
    struct backend_fillers fillers;
    int err = backend_verified(b, verify_roots_again(&b->file));

    kvs_assert(b->state->refs == 1);
    if (err != 0) {
        return err;
    }
    if (!backend_path(dir, BACKEND_DATA_FILE, path) || stat(path, &st) != 0 ||
        st.st_ino != b->file.pages.inode) {
        return KVS_E_IO;
    }
    detach(b);
    backend_fill_gaps(&fillers);
    err = attach(b, dir, NULL, NULL);
    backend_free_gaps(&fillers);
    if (err != 0) {
        b->failure = kvs_err_is_fatal(err) ? err : KVS_E_IO;
    }
    return err;
}

static int map_copy(struct backend *b)
{
    const struct pages *p = &b->file.pages;
    size_t bytes = p->n_pages * p->page_bytes;
    void *base = mmap(NULL, bytes, PROT_READ, MAP_SHARED, p->fd, 0);

    if (base == MAP_FAILED) {
        return KVS_E_NOMEM;
    }
    b->map = (struct backend_map){base, bytes};
    b->unverified = ~(1u << BACKEND_META);
    return p->txn_id > 0 ? faults_watch(b) : KVS_E_DAMAGED;
}

int backend_copy_open(const char *path, struct backend **ret_backend, struct backend_txn **ret_txn)
{
    struct backend *b = backend_new(path, O_RDONLY);
    int err;

    if (b == NULL) {
        return KVS_E_NOMEM;
    }
    if ((err = verify_roots(&b->file)) != 0 || (err = map_copy(b)) != 0 ||
        (err = take_state(b)) != 0 || (err = backend_read_begin(b, ret_txn)) != 0) {
        backend_unref(b);
        return err;
    }
    *ret_backend = b;
    return 0;
}

int backend_use_table(struct backend *b, enum backend_table table)
{
    int err = 0;

    if ((b->unverified & 1u << table) != 0 &&
        (err = backend_verified(b, verify_table(&b->file, table))) == 0) {
        b->unverified &= ~(1u << table);
    }
    return err;
}

void backend_copy_close(struct backend *b, struct backend_txn *txn)
{
    backend_end(txn);
    backend_unref(b);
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
    detach(b);
    verify_fini(&b->file);
    kvs_free(b->sums_path);
    kvs_free(b);
}

unsigned backend_refs(const struct backend *b)
{
    return atomic_load(&b->refs);
}
