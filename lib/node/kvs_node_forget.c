/* Files that a node gives up: those of a start that never became a member, and those of a member
 * that has left or was removed, which then joins as a new one. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "base/tree.h"
#include "base/view.h"
#include "node/repair_files.h"

/* A member that is removed while it serves ends, since that may be an operator's wish. One that has
 * moved may have been replaced by a newcomer at its former address. */
bool kvs_node_may_rejoin(const struct kvs_node *k, int code)
{
    const struct kvs_node_options *o = &k->options;

    return code == KVS_E_MEMBER_NOT_FOUND && o->join_urls != NULL &&
           (o->remove_absent_ms != 0 || o->leave_on_stop || k->has_moved) &&
           atomic_load(&k->state) == KVS_NODE_STARTING && !atomic_load(&k->stop_requested);
}

/* The directory itself stays, since it may be a mount point. */
static int forget_in_log(void *ctx, const char *name)
{
    char path[REPAIR_PATH_MAX];

    if (!view_ends_with(view_str(name), ".wal") && strcmp(name, REPAIR_MEMBERS) != 0 &&
        strcmp(name, "spare") != 0) {
        return 0;
    }
    return unlink(repair_path(path, ctx, name)) == 0 ? 0 : KVS_E_IO;
}

int kvs_node_forget_log(struct kvs_node *k, struct kvs_error *ret_error)
{
    const struct disk *disk = disk_posix();

    if (disk->list(disk->ctx, k->paths.wal, forget_in_log, k->paths.wal) != 0 ||
        disk->sync_dir(disk->ctx, k->paths.wal) != 0) {
        return error_errno(ret_error, k->paths.wal);
    }
    return 0;
}

/* Moving the store is the one step that decides; kvs_node_forget_rest follows it, also after a
 * crash. */
int kvs_node_forget_member(struct kvs_node *k, struct kvs_error *ret_error)
{
    char path[REPAIR_PATH_MAX];

    if (rename(k->paths.store, repair_path(path, k->options.data_dir, KVS_NODE_LEAVING_STORE)) !=
            0 ||
        disk_posix()->sync_dir(disk_posix()->ctx, k->options.data_dir) != 0) {
        return error_errno(ret_error, path);
    }
    return kvs_node_forget_rest(k, ret_error);
}

int kvs_node_forget_rest(struct kvs_node *k, struct kvs_error *ret_error)
{
    char leaving[REPAIR_PATH_MAX];
    char former[REPAIR_PATH_MAX];
    int err;

    if (access(repair_path(leaving, k->options.data_dir, KVS_NODE_LEAVING_STORE), F_OK) != 0) {
        return 0;
    }
    err = kvs_node_forget_log(k, ret_error);
    if (err != 0) {
        return err;
    }
    errno = tree_remove(repair_path(former, k->options.data_dir, KVS_NODE_FORMER_STORE));
    if (errno != 0 || rename(leaving, former) != 0 ||
        disk_posix()->sync_dir(disk_posix()->ctx, k->options.data_dir) != 0) {
        return error_errno(ret_error, former);
    }
    log_info(k->log, "this member is no longer in the cluster; its store is set aside",
             LOG_STR("path", former));
    return 0;
}

void kvs_node_forget_start(struct kvs_node *k)
{
    char path[REPAIR_PATH_MAX];

    if (!k->made.store || k->lock == NULL || wal_exists(disk_posix(), k->paths.wal)) {
        return;
    }
    (void)tree_remove(k->paths.store);
    if (k->made.wal_dir) {
        (void)tree_remove(k->paths.wal);
    }
    (void)unlink(repair_path(path, k->options.data_dir, "lock"));
    if (k->made.data_dir) {
        (void)rmdir(k->options.data_dir); /* unless others have put something there */
    }
}
