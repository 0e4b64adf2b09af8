/* The file `store/diverged`. A store that has diverged passes every check of its own, so only this
 * file keeps it from being served again after a restart. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/bytes.h"
#include "base/checksum.h"
#include "base/error.h"
#include "base/file.h"
#include "base/view.h"
#include "node/node_audit.h"
#include "node/repair_files.h"

enum { DIVERGED_BYTES_MAX = 8 + 8 * CORE_SET_MAX }; /* the sum, then the ids */

/* Not through a temporary file: on a full disk, an empty one still stops the member. */
void kvs_node_save_diverged(struct kvs_node *k)
{
    uint8_t bytes[DIVERGED_BYTES_MAX];
    char path[REPAIR_PATH_MAX];
    size_t len = 8;
    int fd;

    k->majority = node_audit_status(k->node)->majority;
    for (uint32_t i = 0; i < k->majority.n; i++, len += 8) {
        store_le64(bytes + len, k->majority.ids[i]);
    }
    store_le64(bytes, checksum64(bytes + 8, len - 8, 0));
    fd = open(repair_path(path, k->paths.store, REPAIR_DIVERGED),
              O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || file_write_all(fd, view_make(bytes, len)) != 0 || fsync(fd) != 0) {
        log_error(k->log, "cannot record the divergence; do not restart before the repair",
                  LOG_STR("path", path), LOG_STR("error", strerror(errno)));
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    (void)disk_posix()->sync_dir(disk_posix()->ctx, k->paths.store);
}

int kvs_node_check_diverged(struct kvs_node *k, struct kvs_error *ret_error)
{
    uint8_t bytes[DIVERGED_BYTES_MAX];
    char path[REPAIR_PATH_MAX];
    ssize_t len = 0;
    int fd;

    k->majority.n = 0;
    if (access(repair_path(path, k->paths.store, REPAIR_DIVERGED), F_OK) != 0) {
        return 0;
    }
    if (k->options.force_new_cluster && unlink(path) == 0) {
        log_warn(k->log, NODE_DIVERGED_TEXT "; --force-new-cluster keeps its data");
        return 0;
    }
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
        len = read(fd, bytes, sizeof bytes);
        (void)close(fd);
    }
    if (len > 8 && load_le64(bytes) == checksum64(bytes + 8, (size_t)len - 8, 0)) {
        for (ssize_t at = 8; at + 8 <= len; at += 8) {
            k->majority.ids[k->majority.n++] = load_le64(bytes + at);
        }
    }
    return error_set(ret_error, KVS_E_DAMAGED, NODE_DIVERGED_TEXT);
}
