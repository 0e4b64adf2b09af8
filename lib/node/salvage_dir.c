/* kvs_salvage. As in a restore, the store gets its name last, and what a crash leaves before that
 * is refused by kvs_node_open. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/error.h"
#include "base/file.h"
#include "base/sized.h"
#include "base/tree.h"
#include "node/repair_files.h"
#include "node/salvage.h"

static bool is_path(const char *path)
{
    return path != NULL && *path != '\0' && strlen(path) < KVS_NODE_PATH_MAX - 64;
}

static int refuse_entry(void *ctx, const char *name)
{
    (void)ctx;
    return strcmp(name, "lost+found") == 0 ? 0 : KVS_E_INVALID;
}

static int dir_write_log(const struct salvage_job *job, const char *dir)
{
    const struct wal_options options = {.dir = dir,
                                        .disk = disk_posix(),
                                        .cluster_id = job->cluster_id,
                                        .member_id = job->member_id};
    struct wal_recovered found;
    struct wal *wal;
    int closed;
    int err = wal_open(&options, &found, &wal, NULL);

    if (err != 0) {
        return err;
    }
    err = kvs_node_begin_log(wal, job->index, job->term, 1);
    closed = wal_close(wal);
    return err != 0 ? err : closed;
}

static int dir_finish(const struct salvage_job *job, const char *dir, struct kvs_error *ret_error)
{
    const struct disk *disk = disk_posix();
    char path[REPAIR_PATH_MAX];
    int err;

    if ((err = dir_write_log(job, repair_path(path, dir, "wal"))) == 0 &&
        (err = disk->sync_dir(disk->ctx, job->to_dir)) == 0 &&
        (err = disk->rename(disk->ctx, job->to_dir, repair_path(path, dir, "store"))) == 0 &&
        (err = disk->sync_dir(disk->ctx, dir)) == 0) {
        return 0;
    }
    (void)tree_remove(repair_path(path, dir, "wal"));
    return error_set(ret_error, err, "cannot write to %s: %s", dir, kvs_strerror(err));
}

static int dir_fill(const struct kvs_salvage_options *o,
                    struct kvs_salvage_report **ret_report,
                    struct kvs_error *ret_error)
{
    char file[REPAIR_PATH_MAX];
    char wal[REPAIR_PATH_MAX];
    char part[REPAIR_PATH_MAX];
    bool has_wal_dir = o->from_wal_dir != NULL && *o->from_wal_dir != '\0';
    struct salvage_job job = {.file = repair_path(file, o->from_dir, "store/data.mdb"),
                              .wal_dir = has_wal_dir ? o->from_wal_dir
                                                     : repair_path(wal, o->from_dir, "wal"),
                              .to_dir = repair_path(part, o->data_dir, KVS_NODE_RESTORE_PART),
                              .disable_auth = o->disable_auth};
    struct repair_members members;
    struct stat st;
    ARENA(arena);
    BUF(bytes);
    int err;

    if (stat(o->from_dir, &st) != 0) {
        return error_errno(ret_error, o->from_dir);
    }
    if (!S_ISDIR(st.st_mode)) { /* a backup is a store without a log */
        job.file = o->from_dir;
        job.wal_dir = has_wal_dir ? job.wal_dir : repair_path(wal, part, "no-log");
    }
    if (has_wal_dir && access(job.wal_dir, F_OK) != 0) {
        return error_errno(ret_error, job.wal_dir);
    }
    errno = file_make_dirs(o->data_dir, 0700);
    if (errno != 0 || mkdir(part, 0700) != 0) { /* only one salvage gets past this */
        return error_errno(ret_error, o->data_dir);
    }
    if (kvs_node_members_read(job.wal_dir, &bytes) == 0 &&
        repair_members_decode(buf_view(&bytes), &arena, &members) == 0) {
        job.members = &members;
    }
    if ((err = salvage_run(&job, ret_error)) != 0 ||
        (err = dir_finish(&job, o->data_dir, ret_error)) != 0) {
        (void)tree_remove(part);
        kvs_salvage_report_free(job.report);
        return err;
    }
    *ret_report = job.report;
    return 0;
}

int kvs_salvage(const struct kvs_salvage_options *options,
                struct kvs_salvage_report **ret_report,
                struct kvs_error *ret_error)
{
    char path[REPAIR_PATH_MAX];
    int listed;
    int lock;
    int err;

    if (!sized_is_plausible(options->size, sizeof *options)) {
        return error_set(ret_error, KVS_E_INVALID, "the options have an unknown size");
    }
    err = sized_check(options, sizeof *options, "kvs_salvage_options", ret_error);
    if (err != 0) {
        return err;
    }
    if (!is_path(options->from_dir) || !is_path(options->data_dir)) {
        return error_set(ret_error, KVS_E_INVALID, "a data directory's path is empty or too long");
    }
    listed = disk_posix()->list(disk_posix()->ctx, options->data_dir, refuse_entry, NULL);
    if (listed != 0 && listed != KVS_E_NOT_FOUND) {
        return error_set(ret_error, KVS_E_INVALID, "%s is not an empty directory",
                         options->data_dir);
    }
    lock = open(repair_path(path, options->from_dir, "lock"), O_RDONLY | O_CLOEXEC);
    err = lock >= 0 && flock(lock, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK
              ? error_set(ret_error, KVS_E_LOCKED, "%s is in use; stop its member first",
                          options->from_dir)
              : dir_fill(options, ret_report, ret_error);
    if (lock >= 0) {
        (void)close(lock);
    }
    if (err != 0 && listed == KVS_E_NOT_FOUND) {
        (void)rmdir(options->data_dir);
    }
    return err;
}
