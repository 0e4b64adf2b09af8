#include "etcd/source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/error.h"
#include "base/path.h"
#include "base/view.h"
#include "etcd/db.h"

#define SOURCE_PATH_MAX 4096

static int source_errno(void)
{
    return errno == ENOENT || errno == ENOTDIR ? KVS_E_NOT_FOUND
           : errno == EACCES || errno == EPERM ? KVS_E_PERMISSION
                                               : KVS_E_IO;
}

int import_map_open(const char *path, struct import_map *ret_map)
{
    struct import_map map = {.fd = open(path, O_RDONLY | O_CLOEXEC)};
    struct stat st;
    void *at;

    if (map.fd < 0) {
        return source_errno();
    }
    if (fstat(map.fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        (void)close(map.fd);
        return KVS_E_NOT_FOUND;
    }
    if (st.st_size > 0) {
        at = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, map.fd, 0);
        if (at == MAP_FAILED) {
            (void)close(map.fd);
            return KVS_E_IO;
        }
        map.bytes = view_make(at, (size_t)st.st_size);
    }
    *ret_map = map;
    return 0;
}

void import_map_close(struct import_map *map)
{
    if (map->bytes.len > 0) {
        (void)munmap((void *)(uintptr_t)map->bytes.data, map->bytes.len);
    }
    if (map->fd >= 0) {
        (void)close(map->fd);
    }
    *map = (struct import_map){.fd = -1};
}

/* The database of a data directory or of `member` in it, and where its log is. */
static int source_find(struct import_source *s, struct kvs_error *ret_error)
{
    static const char *const members[] = {"/member", ""};
    char path[SOURCE_PATH_MAX];

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        int err;

        if (!path_format(path, sizeof path, "%s%s/snap/db", s->path, members[i])) {
            return KVS_E_NOT_FOUND;
        }
        err = import_map_open(path, &s->db);
        if (err == KVS_E_NOT_FOUND) {
            continue;
        }
        if (err != 0) {
            return error_set(ret_error, err, "cannot read %s: %s", path, kvs_strerror(err));
        }
        (void)path_format(path, sizeof path, "%s%s/wal", s->path, members[i]);
        s->wal = kvs_strdup(path);
        return s->wal != NULL ? 0 : KVS_E_NOMEM;
    }
    return import_map_open(s->path, &s->db);
}

static int source_open(struct import_source *s, struct kvs_error *ret_error)
{
    int err = source_find(s, ret_error);

    if (err != 0) {
        return err;
    }
    if (s->wal != NULL && flock(s->db.fd, LOCK_SH | LOCK_NB) != 0) {
        return error_set(ret_error, KVS_E_LOCKED,
                         "etcd is running on %s: stop it, or use a snapshot of it", s->path);
    }
    if (s->wal == NULL && bolt_recognise(s->db.bytes) != 0) {
        return KVS_E_NOT_FOUND;
    }
    err = bolt_open(s->db.bytes, &s->bolt);
    return err != 0 ? error_set(ret_error, err, "the etcd database in %s is damaged or incomplete",
                                s->path)
                    : 0;
}

int import_open(const char *path, struct import_source **ret_source, struct kvs_error *ret_error)
{
    struct import_source *s = kvs_calloc(1, sizeof *s);
    int err;

    if (s == NULL) {
        return KVS_E_NOMEM;
    }
    s->db.fd = -1;
    s->path = kvs_strdup(path);
    err = s->path != NULL ? source_open(s, ret_error) : KVS_E_NOMEM;
    if (err != 0) {
        import_close(s);
        return err;
    }
    *ret_source = s;
    return 0;
}

void import_close(struct import_source *s)
{
    if (s == NULL) {
        return;
    }
    import_map_close(&s->db);
    kvs_free(s->wal);
    kvs_free((void *)(uintptr_t)s->path);
    kvs_free(s);
}

bool import_is_directory(const struct import_source *s)
{
    return s->wal != NULL;
}

struct scan {
    import_change_fn *fn;
    void *ctx;
};

static int scan_record(void *ctx, struct kvs_view key, struct kvs_view value)
{
    const struct scan *scan = ctx;
    struct mvcc_change change;
    int err = etcd_change_read(key, value, &change);

    return err != 0 || change.kv.key.len == 0 ? err : scan->fn(scan->ctx, &change);
}

int import_scan(const struct import_source *s, import_change_fn *fn, void *ctx)
{
    return etcd_bucket_scan(&s->bolt, "key", scan_record, &(struct scan){fn, ctx});
}
