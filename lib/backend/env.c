/* The environment's tables and errors. */
#include <errno.h>
#include <stdio.h>
#include <sys/statvfs.h>

#include "base/path.h"
#include "backend/backend_int.h"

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

bool backend_path(const char *dir, const char *name, char path[PATH_MAX])
{
    return path_format(path, PATH_MAX, "%s/%s", dir, name);
}

bool backend_has_room(const char *dir, uint64_t bytes)
{
    struct statvfs disk;

    return statvfs(dir, &disk) != 0 || disk.f_blocks == 0 ||
           (uint64_t)disk.f_bavail * disk.f_frsize >= bytes;
}

bool backend_disk_is_full(const char *path)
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

int backend_describe(struct kvs_error *ret_error, int code, const char *what, int rc)
{
    if (ret_error != NULL) {
        ret_error->code = code;
        (void)snprintf(ret_error->msg, sizeof ret_error->msg, "%s: %s", what, mdb_strerror(rc));
    }
    return code;
}

int backend_failure(const struct backend *b)
{
    return atomic_load(&b->failure);
}
