/* A member of a new cluster from a snapshot file, ours or etcd's, or from a stopped etcd's data
 * directory, without a node. What is made looks like the data directory of a member that has
 * installed the snapshot: its state, with other members in it, and a log that goes on after the
 * snapshot's last entry.
 *
 *   <data-dir>/restore.part/lock    held meanwhile
 *   <data-dir>/restore.part/wal     -> <data-dir>/wal      first; with a wal_dir it is made there
 *   <data-dir>/restore.part/store   -> <data-dir>/store    last
 *
 * Both are complete and synced before they get their names. What a crash may leave, restore.part
 * alone or a log without its store, is refused by kvs_node_open. */
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "apply/apply.h"
#include "backend/device.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "base/path.h"
#include "base/sized.h"
#include "etcd/import.h"
#include "etcd/restored.h"
#include "node/digest.h"
#include "node/kvs_node.h"
#include "node/snapshot_restore.h"

#define RESTORE_PATH_MAX   4096
#define RESTORE_READ_BYTES ((size_t)256 * 1024)
#define RESTORE_FOLDERS    8 /* open at a time */

struct restore {
    const struct kvs_node_options *options;
    struct kvs_node_options with_secret; /* what `options` then points to */
    struct kvs_restore_options how;
    struct import_source *etcd; /* NULL: the file is ours */
    const struct disk *disk;
    struct kvs_error *error; /* the caller's; may be NULL */
    struct arena arena;
    struct ident_cluster cluster;
    uint64_t member_id;
    uint64_t index; /* of the snapshot's last entry */
    uint64_t term;
    bool made_data_dir;
    bool made_wal_dir;
    struct disk_lock *lock;
};

static int restore_fail(const struct restore *r, int err, const char *what, const char *path)
{
    return error_set(r->error, err, "%s %s: %s", what, path, kvs_strerror(err));
}

/* A file or folder in the data directory. Its name was found short enough: restore_check. */
static void restore_path(const struct restore *r, const char *name, char ret_path[RESTORE_PATH_MAX])
{
    int len = snprintf(ret_path, RESTORE_PATH_MAX, "%s/%s", r->options->data_dir, name);

    kvs_assert(len > 0 && len < RESTORE_PATH_MAX);
}

/* --- the file --- */

struct restore_file {
    const char *path;
    int from;
    int to;
    uint64_t data_bytes; /* without the sum */
    bool has_sum;
    uint8_t *buffer;
    struct digest *digest;
};

/* Databases are whole pages, so the sum is what is too much: etcd's rule. */
static int file_measure(struct restore_file *f, bool skip_hash_check, struct restore *r)
{
    struct stat st;

    if (fstat(f->from, &st) != 0 || !S_ISREG(st.st_mode)) {
        return restore_fail(r, KVS_E_IO, "cannot read", f->path);
    }
    f->has_sum = st.st_size % 512 == DIGEST_SHA256_BYTES;
    f->data_bytes = (uint64_t)st.st_size - (f->has_sum ? DIGEST_SHA256_BYTES : 0);
    if (f->data_bytes == 0) {
        return error_set(r->error, KVS_E_DAMAGED, "%s is empty", f->path);
    }
    if (!f->has_sum && !skip_hash_check) {
        return error_set(r->error, KVS_E_DAMAGED,
                         "%s is not a complete snapshot: it does not end with a checksum", f->path);
    }
    return 0;
}

/* All `len` bytes: who writes to the file meanwhile has no snapshot. */
static int file_read(struct restore_file *f, size_t len, struct restore *r)
{
    size_t done = 0;

    while (done < len) {
        ssize_t n = read(f->from, f->buffer + done, len - done);

        if (n == 0 || (n < 0 && errno != EINTR)) {
            return restore_fail(r, KVS_E_IO, "cannot read", f->path);
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int file_write(struct restore_file *f, size_t len, struct restore *r)
{
    size_t done = f->to >= 0 ? 0 : len;

    while (done < len) {
        ssize_t n = write(f->to, f->buffer + done, len - done);

        if (n < 0 && errno != EINTR) {
            return restore_fail(r, errno == ENOSPC ? KVS_E_FULL : KVS_E_IO, "cannot write to",
                                r->options->data_dir);
        }
        done += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

static int file_copy(struct restore_file *f, struct restore *r)
{
    uint64_t left = f->data_bytes;
    int err = 0;

    while (left > 0 && err == 0) {
        size_t len = left < RESTORE_READ_BYTES ? (size_t)left : RESTORE_READ_BYTES;

        err = file_read(f, len, r);
        if (err == 0) {
            digest_update(f->digest, f->buffer, len);
            err = file_write(f, len, r);
        }
        left -= len;
    }
    if (err == 0 && f->to >= 0 && fsync(f->to) != 0) {
        err = restore_fail(r, KVS_E_IO, "cannot sync", r->options->data_dir);
    }
    return err;
}

static int file_check_sum(struct restore_file *f, struct restore *r)
{
    uint8_t sum[DIGEST_SHA256_BYTES];
    int err = file_read(f, sizeof sum, r);

    digest_final(f->digest, sum);
    if (err == 0 && memcmp(sum, f->buffer, sizeof sum) != 0) {
        err = error_set(r->error, KVS_E_DAMAGED,
                        "%s is damaged or incomplete: its checksum does not match", f->path);
    }
    return err;
}

/* The snapshot's database without the sum becomes `to_path`. NULL: its sum is checked, no more. */
static int restore_copy(struct restore *r, const char *path, const char *to_path)
{
    bool skip_hash_check = r->how.skip_hash_check;
    struct restore_file f = {.path = path, .from = -1, .to = -1};
    int err;

    f.buffer = kvs_malloc(RESTORE_READ_BYTES);
    f.digest = digest_sha256_new();
    if (f.buffer == NULL || f.digest == NULL) {
        err = KVS_E_NOMEM;
        goto out;
    }
    f.from = open(path, O_RDONLY | O_CLOEXEC);
    if (f.from < 0) {
        err = error_set(r->error, errno == ENOENT ? KVS_E_NOT_FOUND : KVS_E_IO, "open %s: %s", path,
                        strerror(errno));
        goto out;
    }
    err = file_measure(&f, skip_hash_check, r);
    if (err != 0) {
        goto out;
    }
    f.to = to_path != NULL ? open(to_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
    if (to_path != NULL && f.to < 0) {
        err = restore_fail(r, KVS_E_IO, "cannot create", to_path);
        goto out;
    }
    err = file_copy(&f, r);
    if (err == 0 && !skip_hash_check) {
        err = file_check_sum(&f, r);
    }
out:
    if (f.to >= 0) {
        (void)close(f.to); /* it was synced */
    }
    if (f.from >= 0) {
        (void)close(f.from);
    }
    digest_free(f.digest);
    kvs_free(f.buffer);
    return err;
}

int snapshot_publish(int fd, const char *part, const char *path, struct kvs_error *ret_error)
{
    struct restore r = {.error = ret_error, .disk = disk_posix()};
    char copy[RESTORE_PATH_MAX];
    int err = restore_copy(&r, part, NULL);

    if (err != 0) {
        return err == KVS_E_NOMEM ? error_set(ret_error, err, "%s", kvs_strerror(err)) : err;
    }
    if (!path_format(copy, sizeof copy, "%s", path) || fsync(fd) != 0 || rename(part, path) != 0 ||
        r.disk->sync_dir(r.disk->ctx, dirname(copy)) != 0) {
        return error_errno(ret_error, path);
    }
    return 0;
}

/* --- state and log --- */

static int restore_members(struct restore *r, struct mvcc *mvcc)
{
    struct apply *apply = NULL;
    struct rcbuf *conf = NULL;
    int err = kvs_node_first_conf(&r->cluster, &conf);

    if (err == 0) {
        err = apply_new(mvcc, 0, &apply);
    }
    if (err == 0 && r->how.mark_compacted) {
        err = mvcc_skip(mvcc, r->how.bump_revision);
    }
    if (err == 0) {
        err = apply_refound(apply, r->cluster.cluster_id, r->cluster.members, r->cluster.n_members,
                            rcbuf_view(conf));
    }
    apply_free(apply);
    rcbuf_unref(conf);
    return err;
}

/* Exchanges the members in the store at `dir`. */
static int restore_state(struct restore *r, const char *dir)
{
    struct backend_inline device;
    struct mvcc_options options;
    struct mvcc *mvcc;
    int err;

    backend_inline_init(&device);
    mvcc_options_init(&options);
    options.dir = dir;
    options.device = &device.device;
    err = mvcc_open(&options, &mvcc, r->error);
    if (err != 0) {
        return err;
    }
    if (r->etcd != NULL) {
        err = import_run(r->etcd, mvcc, &device, r->error);
        if (err != 0) {
            mvcc_close(mvcc);
            return err;
        }
    }
    err = restore_members(r, mvcc);
    if (err == 0) {
        mvcc_flush(mvcc);
        backend_inline_drain(&device);
        err = mvcc_failure(mvcc);
    }
    if (err == 0 && !mvcc_is_clean(mvcc)) {
        err = KVS_E_NOMEM; /* the only reason to put it off */
    }
    r->index = mvcc_stored_index(mvcc);
    r->term = mvcc_stored_term(mvcc);
    mvcc_close(mvcc);
    return err != 0 ? restore_fail(r, err, "cannot write the members to", dir) : 0;
}

static int restore_log(struct restore *r, const char *dir)
{
    const struct wal_options options = {
        .dir = dir,
        .disk = r->disk,
        .cluster_id = r->cluster.cluster_id,
        .member_id = r->member_id,
    };
    struct wal_recovered found;
    struct wal *wal;
    int closed;
    int err = wal_open(&options, &found, &wal, r->error);

    if (err != 0) {
        return err;
    }
    kvs_assert(found.created);
    err = kvs_node_begin_log(wal, r->index, r->term, r->cluster.n_members);
    closed = wal_close(wal);
    if (err == 0) {
        err = closed;
    }
    return err != 0 ? restore_fail(r, err, "cannot write the log to", dir) : 0;
}

/* --- the directory --- */

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    return remove(path);
}

/* With all that is in it. What cannot be removed is in the way of the next attempt, which says so.
 */
static void remove_folder(const char *path)
{
    (void)nftw(path, remove_one, RESTORE_FOLDERS, FTW_DEPTH | FTW_PHYS);
}

static int remove_file(void *dir, const char *name)
{
    char path[2 * RESTORE_PATH_MAX];

    (void)path_format(path, sizeof path, "%s/%s", (const char *)dir, name);
    (void)unlink(path);
    return 0;
}

/* Of a log directory that was empty before. It may be a link or a mount point. */
static void remove_wal_files(const char *path, bool made)
{
    (void)disk_posix()->list(NULL, path, remove_file, (void *)(uintptr_t)path);
    if (made) {
        (void)rmdir(path);
    }
}

/* What a restore left that was killed is no content, nor is what a new file system has. */
static int refuse_entry(void *ctx, const char *name)
{
    (void)ctx;
    return strcmp(name, KVS_NODE_RESTORE_PART) == 0 || strcmp(name, "lost+found") == 0
               ? 0
               : KVS_E_INVALID;
}

static bool restore_has_wal_dir(const struct restore *r)
{
    return r->options->wal_dir != NULL && *r->options->wal_dir != '\0';
}

static int restore_check_empty(const struct restore *r, const char *what, const char *path)
{
    int err = r->disk->list(r->disk->ctx, path, refuse_entry, NULL);

    return err != 0 && err != KVS_E_NOT_FOUND
               ? error_set(r->error, KVS_E_INVALID, "%s \"%s\" not empty or could not be read",
                           what, path)
               : 0;
}

/* With a secret, as when such a cluster is founded: peer URLs are https, and the id is random. */
static int restore_identify(struct restore *r)
{
    uint64_t *id = &r->cluster.cluster_id;
    int err = 0;

    sized_copy(&r->with_secret, sizeof r->with_secret, r->options, r->options->size);
    if (r->with_secret.join_secret != NULL) {
        r->options = &r->with_secret;
        err = kvs_node_secret_options(&r->with_secret, &r->arena, r->error);
    }
    if (err == 0) {
        err = kvs_node_first_members(r->options, &r->arena, &r->cluster, &r->member_id, r->error);
    }
    if (err == 0 && r->with_secret.join_secret != NULL) {
        err = getrandom(id, sizeof *id, 0) == (ssize_t)sizeof *id
                  ? 0
                  : error_errno(r->error, "getrandom");
        *id |= 1;
    }
    return err;
}

static int restore_check(struct restore *r)
{
    const struct kvs_node_options *o = r->options;
    const char *name = o->name;
    int err = kvs_node_options_check_size(o, r->error);

    if (err != 0) {
        return err;
    }
    if (o->data_dir == NULL || *o->data_dir == '\0' ||
        strlen(o->data_dir) > RESTORE_PATH_MAX - 64) {
        return error_set(r->error, KVS_E_INVALID, "the data directory's path is empty or too long");
    }
    if (name == NULL || *name == '\0' || o->initial_cluster_token == NULL) {
        return error_set(r->error, KVS_E_INVALID, "no member name or no cluster token given");
    }
    err = restore_identify(r);
    if (err != 0) {
        return err;
    }
    err = restore_check_empty(r, "data-dir", o->data_dir);
    return err == 0 && restore_has_wal_dir(r) ? restore_check_empty(r, "wal-dir", o->wal_dir) : err;
}

/* The folders above `path` are made, too. */
static int restore_make_dir(const struct restore *r, const char *path, bool *ret_made)
{
    char parent[RESTORE_PATH_MAX];

    for (const char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        (void)path_format(parent, sizeof parent, "%.*s", (int)(slash - path), path);
        (void)mkdir(parent, 0700); /* the last one tells */
    }
    *ret_made = mkdir(path, 0700) == 0;
    return !*ret_made && errno != EEXIST
               ? error_set(r->error, KVS_E_IO, "cannot create directory %s: %s", path,
                           strerror(errno))
               : 0;
}

static int restore_begin(struct restore *r)
{
    static const char *const folders[] = {KVS_NODE_RESTORE_PART "/wal",
                                          KVS_NODE_RESTORE_PART "/store"};
    char path[RESTORE_PATH_MAX];
    int err = restore_make_dir(r, r->options->data_dir, &r->made_data_dir);

    if (err == 0 && restore_has_wal_dir(r)) {
        err = restore_make_dir(r, r->options->wal_dir, &r->made_wal_dir);
    }
    if (err != 0) {
        return err;
    }
    restore_path(r, KVS_NODE_RESTORE_PART, path);
    err = r->disk->make_dir(r->disk->ctx, path);
    if (err == 0) {
        restore_path(r, KVS_NODE_RESTORE_PART "/lock", path);
        err = r->disk->lock(r->disk->ctx, path, &r->lock);
    }
    for (size_t i = 0; i < ARRAY_LEN(folders) && err == 0; i++) {
        restore_path(r, folders[i], path);
        remove_folder(path);
        err = r->disk->make_dir(r->disk->ctx, path);
    }
    return err != 0 ? restore_fail(r, err, "cannot create", path) : 0;
}

/* Our database is the file itself. */
static int restore_own(struct restore *r, const char *path)
{
    char data[RESTORE_PATH_MAX];
    int err;

    restore_path(r, KVS_NODE_RESTORE_PART "/store/data.mdb", data);
    err = restore_copy(r, path, data);
    if (err != 0) {
        return err;
    }
    err = mvcc_snapshot_verify(data, NULL);
    if (err == KVS_E_DAMAGED) {
        return error_set(r->error, err, "%s is damaged, or not a kvstored or etcd snapshot", path);
    }
    return err != 0 ? restore_fail(r, err, "cannot read", path) : 0;
}

static int restore_fill(struct restore *r, const char *path)
{
    char store[RESTORE_PATH_MAX];
    char wal[RESTORE_PATH_MAX];
    int err = import_open(path, &r->etcd, r->error);

    if (err == KVS_E_NOT_FOUND) {
        err = restore_own(r, path);
    } else if (err == 0 && !import_is_directory(r->etcd)) {
        err = restore_copy(r, path, NULL);
    }
    if (err != 0) {
        return err;
    }
    restore_path(r, KVS_NODE_RESTORE_PART "/store", store);
    restore_path(r, KVS_NODE_RESTORE_PART "/wal", wal);
    err = restore_state(r, store);
    return err != 0 ? err : restore_log(r, restore_has_wal_dir(r) ? r->options->wal_dir : wal);
}

static int restore_name_one(struct restore *r, const char *part_name, const char *name)
{
    const struct disk *disk = r->disk;
    char part[RESTORE_PATH_MAX];
    char path[RESTORE_PATH_MAX];
    int err;

    restore_path(r, part_name, part);
    restore_path(r, name, path);
    err = disk->sync_dir(disk->ctx, part);
    if (err == 0) {
        err = disk->rename(disk->ctx, part, path);
    }
    if (err == 0) {
        err = disk->sync_dir(disk->ctx, r->options->data_dir);
    }
    return err != 0 ? restore_fail(r, err, "cannot create", path) : 0;
}

/* The order is what makes it safe: see the top. */
static int restore_name(struct restore *r)
{
    char wal[RESTORE_PATH_MAX];
    int err = restore_has_wal_dir(r) ? r->disk->sync_dir(r->disk->ctx, r->options->wal_dir)
                                     : restore_name_one(r, KVS_NODE_RESTORE_PART "/wal", "wal");

    if (err != 0) {
        return err;
    }
    err = restore_name_one(r, KVS_NODE_RESTORE_PART "/store", "store");
    if (err != 0) {
        restore_path(r, "wal", wal);
        remove_folder(wal);
    }
    return err;
}

static void restore_end(struct restore *r, int err)
{
    char path[RESTORE_PATH_MAX];

    restore_path(r, KVS_NODE_RESTORE_PART, path);
    if (r->lock != NULL) {
        remove_folder(path);
        if (err != 0 && restore_has_wal_dir(r)) {
            remove_wal_files(r->options->wal_dir, r->made_wal_dir);
        }
        r->disk->unlock(r->disk->ctx, r->lock);
    } else {
        (void)rmdir(path); /* somebody else's is not empty */
    }
    if (err != 0 && r->made_data_dir) {
        (void)rmdir(r->options->data_dir);
    }
}

static int restore_run(struct restore *r, const char *path)
{
    int err = restore_begin(r);

    if (err == 0) {
        err = restore_fill(r, path);
    }
    if (err == 0) {
        err = restore_name(r);
    }
    restore_end(r, err);
    return err;
}

int kvs_snapshot_restore_as(const char *path,
                            const struct kvs_node_options *options,
                            const struct kvs_restore_options *how,
                            struct kvs_error *ret_error)
{
    struct restore r = {.options = options, .disk = disk_posix(), .error = ret_error};
    int err;

    if (ret_error != NULL) {
        *ret_error = (struct kvs_error){0};
    }
    err = sized_check(how, sizeof *how, "kvs_restore_options", ret_error);
    if (err != 0) {
        return err;
    }
    sized_copy(&r.how, sizeof r.how, how, how->size);
    if (r.how.bump_revision < 0 || (r.how.bump_revision > 0 && !r.how.mark_compacted)) {
        return error_set(ret_error, KVS_E_INVALID,
                         "a revision bump must be positive and requires mark_compacted");
    }
    arena_init(&r.arena, 0);
    err = restore_check(&r);
    if (err == 0) {
        err = restore_run(&r, path);
    }
    import_close(r.etcd);
    arena_fini(&r.arena);
    if (err != 0 && ret_error != NULL && ret_error->msg[0] == '\0') {
        (void)error_set(ret_error, err, "%s", kvs_strerror(err));
    }
    return err;
}

/* Who loses the store later must not become again what was restored once. */
static int restore_put_aside(const char *dir, struct kvs_error *ret_error)
{
    char from[RESTORE_PATH_MAX];
    char to[RESTORE_PATH_MAX];

    (void)path_format(from, sizeof from, "%s/member", dir);
    (void)path_format(to, sizeof to, "%s/" KVS_NODE_TAKEN_OVER, dir);
    return rename(from, to) == 0 ? 0
                                 : error_set(ret_error, KVS_E_IO, "cannot rename %s to %s: %s",
                                             from, to, strerror(errno));
}

int kvs_node_take_over(const struct kvs_node_options *options,
                       struct log *log,
                       struct kvs_error *ret_error)
{
    struct restore r = {.options = options, .disk = disk_posix(), .error = ret_error};
    struct etcd_restored restored;
    int err;

    arena_init(&r.arena, 0);
    err = etcd_restored_read(options->data_dir, &r.arena, &restored);
    if (err != 0 || restored.n_members > IDENT_MEMBERS_MAX) {
        arena_fini(&r.arena);
        return 0; /* whatever it is, data_dir.c has words for it */
    }
    r.cluster.cluster_id = restored.cluster_id;
    r.cluster.n_members = restored.n_members;
    memcpy(r.cluster.members, restored.members, restored.n_members * sizeof *restored.members);
    r.member_id = restored.member_id;
    err = restore_run(&r, options->data_dir);
    if (err == 0) {
        log_info(log, "imported a data directory restored by etcd's tools",
                 LOG_STR("path", options->data_dir), LOG_HEX("cluster-id", r.cluster.cluster_id),
                 LOG_HEX("local-member-id", r.member_id));
    }
    import_close(r.etcd);
    arena_fini(&r.arena);
    return err != 0 ? err : restore_put_aside(options->data_dir, ret_error);
}

int kvs_snapshot_restore(const char *path,
                         const struct kvs_node_options *options,
                         bool skip_hash_check,
                         struct kvs_error *ret_error)
{
    const struct kvs_restore_options how = {.size = sizeof how, .skip_hash_check = skip_hash_check};

    return kvs_snapshot_restore_as(path, options, &how, ret_error);
}
