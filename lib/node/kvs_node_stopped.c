/* The file `store/stopped`: the index of the last entry that the member had applied when it stopped
 * in good order. If the store has that entry, the member can serve reads before it hears of the
 * others. Without the file it only waits for them, so writing it may fail and needs no sync. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/error.h"
#include "base/file.h"
#include "base/view.h"
#include "node/repair_files.h"

#define STOPPED_FILE "stopped"

void kvs_node_save_stopped(struct kvs_node *k, uint64_t applied_index)
{
    char path[REPAIR_PATH_MAX];
    uint8_t bytes[8];
    int fd = open(repair_path(path, k->paths.store, STOPPED_FILE),
                  O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

    store_le64(bytes, applied_index);
    if (fd >= 0) {
        (void)file_write_all(fd, view_make(bytes, sizeof bytes));
        (void)close(fd);
    }
}

int kvs_node_take_stopped(struct kvs_node *k, struct kvs_error *ret_error)
{
    char path[REPAIR_PATH_MAX];
    uint8_t bytes[8];
    int fd = open(repair_path(path, k->paths.store, STOPPED_FILE), O_RDONLY | O_CLOEXEC);
    bool is_complete = false;

    if (fd < 0 && errno == ENOENT) {
        return 0;
    }
    if (fd >= 0) {
        is_complete = read(fd, bytes, sizeof bytes) == (ssize_t)sizeof bytes &&
                      load_le64(bytes) == mvcc_applied_index(node_mvcc(k->node));
        (void)close(fd);
    }
    /* It must be gone before another entry is applied, or it would vouch for the next crash. */
    if (unlink(path) != 0 || disk_posix()->sync_dir(disk_posix()->ctx, k->paths.store) != 0) {
        return error_errno(ret_error, path);
    }
    if (is_complete) {
        node_set_current(k->node);
    }
    return 0;
}
