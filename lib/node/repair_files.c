#include "node/repair_files.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "apply/stored.h"
#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "replica/wal_format.h"

#define STORE_DAMAGED "data.mdb.damaged"
#define LOG_DAMAGED   "damaged"
#define LOG_READY     "repair.ready" /* the new log is complete, and counts instead of the old */

/* What the log and the store's next batches need. */
#define REPAIR_RESERVE_BYTES (UINT64_C(64) << 20)

const char *repair_path(char path[REPAIR_PATH_MAX], const char *dir, const char *name)
{
    (void)path_format(path, REPAIR_PATH_MAX, "%s/%s", dir, name);
    return path;
}

static int files_sync_dir(const char *dir)
{
    return disk_posix()->sync_dir(disk_posix()->ctx, dir);
}

static bool files_link(const char *path, const char *other_name)
{
    return link(path, other_name) == 0;
}

static int files_remove_entry(void *ctx, const char *name)
{
    char path[REPAIR_PATH_MAX];

    (void)unlink(repair_path(path, ctx, name));
    return 0;
}

/* False: it is still there. */
static bool files_remove_dir(const char *parent, const char *name)
{
    char dir[REPAIR_PATH_MAX];

    (void)repair_path(dir, parent, name);
    (void)disk_posix()->list(disk_posix()->ctx, dir, files_remove_entry, dir);
    return rmdir(dir) == 0 || errno == ENOENT;
}

/* --- store --- */

static bool files_have_room(const char *dir, uint64_t bytes)
{
    uint64_t free_bytes;

    return disk_posix()->free_bytes(disk_posix()->ctx, dir, &free_bytes) != 0 ||
           free_bytes >= bytes;
}

int repair_files_make_room(const struct kvs_node_paths *paths, uint64_t size_bytes)
{
    char path[REPAIR_PATH_MAX];

    if (!files_have_room(paths->store, size_bytes)) {
        (void)unlink(repair_path(path, paths->store, STORE_DAMAGED));
    }
    return files_have_room(paths->store, size_bytes) ? 0 : KVS_E_FULL;
}

static int files_look(const char *path, struct mvcc_snapshot *ret_copy, uint64_t *ret_cluster_id)
{
    struct backend_txn *txn;
    struct kvs_view record;
    struct backend *b;
    int err = backend_copy_open(path, &b, &txn);

    if (err != 0) {
        return err;
    }
    err = mvcc_snapshot_look(txn, ret_copy);
    if (err == 0) {
        err = backend_get(txn, BACKEND_MEMBERS, view_str(STORED_CLUSTER_KEY), &record);
    }
    if (err == 0) {
        err = stored_cluster_id(record, ret_cluster_id);
    }
    backend_copy_close(b, txn);
    return err == KVS_E_NOT_FOUND ? KVS_E_DAMAGED : err;
}

int repair_files_verify(const struct kvs_node_paths *paths,
                        uint64_t cluster_id,
                        struct mvcc_snapshot *ret_copy,
                        struct kvs_error *ret_error)
{
    char path[REPAIR_PATH_MAX];
    uint64_t found_id = 0;
    int err = mvcc_snapshot_verify(repair_path(path, paths->store, REPAIR_PART), ret_error);

    if (err != 0) {
        return err;
    }
    err = files_look(path, ret_copy, &found_id);
    if (err == 0 && found_id != cluster_id) {
        err = KVS_E_CLUSTER_ID_MISMATCH;
    }
    return err != 0 ? error_set(ret_error, err, "%s: %s", path, kvs_strerror(err)) : 0;
}

int repair_files_replace_store(const struct kvs_node_paths *paths, uint64_t size_bytes, bool keep)
{
    char kept[REPAIR_PATH_MAX];
    char path[REPAIR_PATH_MAX];
    int err;

    if (keep) {
        (void)unlink(repair_path(kept, paths->store, STORE_DAMAGED));
    }
    /* A link, so that data.mdb is never missing. The repair does not depend on it. */
    if (keep && files_have_room(paths->store, size_bytes + REPAIR_RESERVE_BYTES)) {
        (void)files_link(repair_path(path, paths->store, "data.mdb"), kept);
    }
    err = backend_replace(paths->store, repair_path(path, paths->store, REPAIR_PART));
    if (err == 0) {
        (void)unlink(repair_path(path, paths->store, MVCC_VERIFY_FILE)); /* the copy is verified */
    }
    if (err == 0 && unlink(repair_path(path, paths->store, REPAIR_DIVERGED)) == 0) {
        err = files_sync_dir(paths->store);
    }
    return err;
}

/* --- log --- */

struct log_move {
    const char *wal;
    char damaged[REPAIR_PATH_MAX];
};

static int log_move_segment(void *ctx, const char *name)
{
    const struct log_move *m = ctx;
    char from[REPAIR_PATH_MAX];
    char to[REPAIR_PATH_MAX];
    uint64_t number;

    if (!wal_segment_parse(name, &number) || number == 1) {
        return 0;
    }
    (void)repair_path(from, m->wal, name);
    return rename(from, repair_path(to, m->damaged, name)) == 0 || unlink(from) == 0 ? 0 : KVS_E_IO;
}

/* May be repeated. The new segment comes first: a directory without one looks like a new member's.
 */
static int log_finish(const char *wal)
{
    struct log_move move = {.wal = wal};
    char name[WAL_NAME_BYTES];
    char ready[REPAIR_PATH_MAX];
    char fresh[REPAIR_PATH_MAX];
    char first[REPAIR_PATH_MAX];
    char path[REPAIR_PATH_MAX];
    struct stat st;
    int err;

    if (stat(repair_path(ready, wal, LOG_READY), &st) != 0) {
        return errno == ENOENT ? 0 : KVS_E_IO;
    }
    wal_segment_name(1, name);
    (void)repair_path(first, wal, name);
    (void)mkdir(repair_path(move.damaged, wal, LOG_DAMAGED), 0700);
    if (stat(repair_path(fresh, ready, name), &st) == 0) {
        (void)files_link(first, repair_path(path, move.damaged, name)); /* unless it was trimmed */
        if (rename(fresh, first) != 0) {
            return KVS_E_IO;
        }
    } else if (errno != ENOENT) {
        return KVS_E_IO;
    }
    (void)unlink(repair_path(path, wal, "spare"));
    err = files_sync_dir(wal);
    if (err == 0) {
        err = disk_posix()->list(disk_posix()->ctx, wal, log_move_segment, &move);
    }
    if (err == 0) {
        err = files_sync_dir(wal);
    }
    if (err == 0) {
        err = files_remove_dir(wal, LOG_READY) ? files_sync_dir(wal) : KVS_E_IO;
    }
    return err;
}

static int log_create(const struct wal_options *options,
                      const struct wal_hard_state *hard,
                      struct kvs_error *ret_error)
{
    struct wal_recovered found;
    struct wal *wal;
    int closed;
    int err = wal_open(options, &found, &wal, ret_error);

    if (err != 0) {
        return err;
    }
    err = wal_append(wal, hard, NULL, 0);
    if (err == 0) {
        err = wal_reset(wal, hard->commit, hard->term);
    }
    if (err == 0) {
        err = wal_sync(wal);
    }
    closed = wal_close(wal);
    return err != 0 ? err : closed;
}

static int log_error_of(const char *wal, int err, struct kvs_error *ret_error)
{
    return err == 0 ? 0
                    : error_set(ret_error, err, "%s: cannot replace the log: %s", wal,
                                kvs_strerror(err));
}

int repair_files_replace_log(const struct kvs_node_paths *paths,
                             uint64_t cluster_id,
                             uint64_t member_id,
                             const struct wal_hard_state *hard,
                             struct kvs_error *ret_error)
{
    char part[REPAIR_PATH_MAX];
    char ready[REPAIR_PATH_MAX];
    const struct wal_options options = {
        .dir = repair_path(part, paths->wal, REPAIR_PART),
        .disk = disk_posix(),
        .cluster_id = cluster_id,
        .member_id = member_id,
    };
    int err = files_remove_dir(paths->wal, REPAIR_PART) ? 0 : KVS_E_IO;

    (void)files_remove_dir(paths->wal, LOG_DAMAGED);
    if (err == 0) {
        err = log_create(&options, hard, NULL);
    }
    if (err == 0) {
        err = rename(part, repair_path(ready, paths->wal, LOG_READY)) == 0
                  ? files_sync_dir(paths->wal)
                  : KVS_E_IO;
    }
    return log_error_of(paths->wal, err != 0 ? err : log_finish(paths->wal), ret_error);
}

int repair_files_recover(const struct kvs_node_paths *paths, struct kvs_error *ret_error)
{
    char path[REPAIR_PATH_MAX];

    (void)unlink(repair_path(path, paths->store, REPAIR_PART));
    if (!wal_exists(disk_posix(), paths->wal)) {
        (void)unlink(repair_path(path, paths->wal, REPAIR_MEMBERS));
    }
    return log_error_of(paths->wal, log_finish(paths->wal), ret_error);
}
