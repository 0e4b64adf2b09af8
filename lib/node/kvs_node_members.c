/* The file `members`: whom to ask when the store, which has the members' addresses, is damaged. It
 * lies in the log's directory, so that it outlasts the loss of `store/`. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/view.h"
#include "node/ident_info.h"
#include "node/kvs_node.h"
#include "node/repair_files.h"
#include "node/repair_format.h"
#include "node/salvage.h"

enum { MEMBERS_FILE_MAX = IDENT_MEMBERS_MAX * (IDENT_URLS_MAX + 2) * IDENT_URL_BYTES_MAX };

int kvs_node_members_read(const char *wal_dir, struct buf *to)
{
    char path[REPAIR_PATH_MAX];
    int fd = open(repair_path(path, wal_dir, REPAIR_MEMBERS), O_RDONLY | O_CLOEXEC);
    uint8_t block[4096];
    ssize_t n;

    if (fd < 0) {
        return KVS_E_NOT_FOUND;
    }
    while (to->len < MEMBERS_FILE_MAX && !to->failed && (n = read(fd, block, sizeof block)) > 0) {
        buf_append(to, block, (size_t)n);
    }
    (void)close(fd);
    return to->failed ? KVS_E_NOMEM : 0;
}

int kvs_node_members_load(const struct kvs_node *k, struct arena *arena, struct repair_members *ret)
{
    const struct buf *known = &k->members.bytes;
    BUF(file);
    int err;

    err = known->len > 0 ? 0 : kvs_node_members_read(k->paths.wal, &file);
    if (err == 0) {
        err = repair_members_decode(buf_view(known->len > 0 ? known : &file), arena, ret);
    }
    return err;
}

static int members_write(const struct kvs_node *k)
{
    char part[REPAIR_PATH_MAX];
    char path[REPAIR_PATH_MAX];
    int fd = open(repair_path(part, k->paths.wal, REPAIR_MEMBERS ".part"),
                  O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    int error = fd < 0 ? errno : file_write_all(fd, buf_view(&k->members.bytes));

    (void)repair_path(path, k->paths.wal, REPAIR_MEMBERS);
    if (error == 0 && (fsync(fd) != 0 || rename(part, path) != 0)) {
        error = errno;
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    if (error != 0) {
        (void)unlink(part);
        (void)unlink(path); /* an outdated one may say that this member is alone */
    }
    (void)disk_posix()->sync_dir(disk_posix()->ctx, k->paths.wal);
    return error;
}

static void members_save_run(struct loop_work *w)
{
    struct kvs_node *k = container_of(w, struct kvs_node, members.work);
    BUF(file);

    k->members.error = kvs_node_members_read(k->paths.wal, &file) == 0 &&
                               view_equal(buf_view(&file), buf_view(&k->members.bytes))
                           ? 0
                           : members_write(k);
}

static void members_save_done(struct loop_work *w)
{
    struct kvs_node *k = container_of(w, struct kvs_node, members.work);

    k->members.saving = false;
    if (k->members.error != 0) {
        log_warn(k->log, "cannot save the members' addresses; a repair would use --initial-cluster",
                 LOG_STR("path", k->paths.wal), LOG_STR("error", strerror(k->members.error)));
    }
}

static void members_encode(struct kvs_node *k, struct buf *to)
{
    size_t n_members;
    const struct kvs_member *members = apply_members(node_apply(k->node), &n_members);
    size_t n_removed;
    const uint64_t *removed = apply_members_removed(node_apply(k->node), &n_removed);
    BUF(list);

    ident_info_encode(&list, members, n_members, replica_conf(node_replica(k->node)));
    if (n_members > 0 && !list.failed) { /* a joining member has none yet */
        repair_members_encode(to, k->cluster_id, k->member_id, removed, n_removed, buf_view(&list));
    }
}

void kvs_node_members_tick(struct kvs_node *k)
{
    struct kvs_node_members *m = &k->members;
    struct buf now;

    if (m->saving || k->stopping || m->index == mvcc_applied_index(node_mvcc(k->node))) {
        return;
    }
    m->index = mvcc_applied_index(node_mvcc(k->node));
    buf_init(&now);
    members_encode(k, &now);
    if (now.failed || now.len == 0 || view_equal(buf_view(&now), buf_view(&m->bytes))) {
        buf_fini(&now);
        return;
    }
    buf_fini(&m->bytes);
    m->bytes = now;
    m->work = (struct loop_work){members_save_run, members_save_done};
    m->saving = loop_work_submit(k->loop, &m->work) == 0;
}

void kvs_node_members_stop(struct kvs_node *k)
{
    if (k->exit_code == 0 && k->failed == 0 && k->damage.code == 0) {
        buf_clear(&k->members.last);
        members_encode(k, &k->members.last);
    }
}

void kvs_node_members_fini(struct kvs_node *k)
{
    struct kvs_node_members *m = &k->members;
    bool has_changed =
        !m->last.failed && m->last.len > 0 && !view_equal(buf_view(&m->last), buf_view(&m->bytes));

    buf_fini(&m->bytes);
    m->bytes = m->last;
    buf_init(&m->last);
    if (has_changed) {
        members_save_run(&m->work);
        members_save_done(&m->work);
    }
    buf_fini(&m->bytes);
}
