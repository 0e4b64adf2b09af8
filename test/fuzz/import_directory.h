/* A whole import, for fuzz_import.c. Random bytes hardly ever make a B+tree with all of etcd's
 * buckets, or a log with right sums, so here the files are well-formed and the input only supplies
 * their records:
 *
 *   place u8 | length of key u8 | length of value u8 | key | value | place u8 | ...
 *
 * The place is one of `buckets`, or after them the log, which takes the value as its next entry. */
#ifndef TEST_FUZZ_IMPORT_DIRECTORY_H
#define TEST_FUZZ_IMPORT_DIRECTORY_H

#include "../unit/mvcc_drive.h"
#include "apply/apply.h"
#include "base/pb_wire.h"
#include "etcd/bolt_write.h"
#include "etcd/choose.h"
#include "etcd/crc32c.h"
#include "etcd/export.h"
#include "etcd/import.h"

static const char *const buckets[] = {"alarm", "auth",  "authRoles", "authUsers", "cluster",
                                      "key",   "lease", "members",   "meta"};

enum { PLACE_LOG = ARRAY_LEN(buckets), HEAD_BYTES = 3, PATH_BYTES = 128 };

/* The next record of `place`; `rest` moves behind it. */
static bool
record_next(struct kvs_view *rest, size_t place, struct kvs_view *key, struct kvs_view *value)
{
    while (rest->len >= HEAD_BYTES) {
        const uint8_t *at = rest->data;
        size_t len = HEAD_BYTES + (size_t)at[1] + at[2];

        if (len > rest->len) {
            break;
        }
        *rest = view_make(at + len, rest->len - len);
        if (at[0] % (PLACE_LOG + 1) == place) {
            *key = view_make(at + HEAD_BYTES, at[1]);
            *value = view_make(at + HEAD_BYTES + at[1], at[2]);
            return true;
        }
    }
    return false;
}

static struct bolt_end db_write(struct kvs_view input, const struct bolt_end *end, struct buf *to)
{
    struct bolt_writer w;
    struct bolt_end counted;

    bolt_writer_init(&w, end, to);
    for (size_t place = 0; place < ARRAY_LEN(buckets); place++) {
        struct kvs_view rest = input;
        struct kvs_view key;
        struct kvs_view value;

        while (record_next(&rest, place, &key, &value)) {
            uint8_t *at = key.len > 0 ? bolt_writer_add(&w, key, value.len) : NULL;

            if (at != NULL) {
                memcpy(at, value.data, value.len);
            }
        }
        bolt_writer_end_bucket(&w, buckets[place]);
    }
    counted = bolt_writer_end(&w);
    bolt_writer_fini(&w);
    return counted;
}

/* Each entry is a raftpb.Entry (term, index, data) in a walpb.Record (type, sum, data). */
static void log_write(struct kvs_view input, struct buf *to)
{
    struct kvs_view key;
    struct kvs_view value;
    uint32_t sum = 0;

    for (uint64_t index = 1; record_next(&input, PLACE_LOG, &key, &value); index++) {
        uint8_t entry[2 * UINT8_MAX];
        uint8_t record[3 * UINT8_MAX];
        uint8_t *at = pb_put_bytes(pb_put_number(pb_put_number(entry, 2, 1), 3, index), 4, value);
        struct kvs_view data = view_make(entry, (size_t)(at - entry));

        sum = crc32c(sum, data.data, data.len);
        at = pb_put_bytes(pb_put_number(pb_put_number(record, 1, 2), 2, sum), 3, data);
        buf_append_le64(to, (uint64_t)(at - record));
        buf_append(to, record, (size_t)(at - record));
    }
}

struct etcd_file {
    char folder[PATH_BYTES];
    char path[2 * PATH_BYTES];
};

static void file_make(struct etcd_file *f,
                      const char *dir,
                      const char *folder,
                      const char *name,
                      const struct buf *content)
{
    bool written;
    int fd;

    (void)snprintf(f->folder, sizeof f->folder, "%s/%s", dir, folder);
    (void)snprintf(f->path, sizeof f->path, "%s/%s", f->folder, name);
    (void)mkdir(f->folder, 0700);
    fd = open(f->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    written = fd >= 0 && write(fd, content->data, content->len) == (ssize_t)content->len;
    kvs_assert(written && !content->failed);
    (void)close(fd);
}

static void file_remove(const struct etcd_file *f)
{
    (void)unlink(f->path);
    (void)rmdir(f->folder);
}

static void check_backup(struct mvcc *store)
{
    struct backend *backend = mvcc_backend_ref(store);
    struct export_file *backup;
    struct kvs_view bytes;
    uint64_t total = 0;
    int err = export_open(backend, &backup);

    kvs_assert(err == 0);
    err = export_measure(backup, SIZE_MAX);
    while (err == 0 && (err = export_next(backup, &bytes)) == 0 && bytes.len > 0) {
        total += bytes.len;
    }
    kvs_assert(err == 0 && total == export_size_bytes(backup));
    export_close(backup);
    backend_unref(backend);
}

/* What an import has accepted, a member starts on, reads whole, writes to and makes a backup of. */
static void check_store(struct drive_store *s)
{
    const struct apply_entry put = {.kind = APPLY_PUT, .u.put.key = VIEW_LITERAL("a")};
    struct apply_input input = {.term = 1};
    struct apply_result result;
    struct apply *apply;
    BUF(entry);
    uint64_t hash;
    int err;

    mvcc_close(s->m);
    drive_store_open(s);
    mvcc_check(s->m);
    err = apply_new(s->m, 0, &apply);
    kvs_assert(err == 0);
    apply_check(apply);
    err = apply_state_hash(apply, &hash);
    kvs_assert(err == 0);
    check_backup(s->m);
    input.index = mvcc_applied_index(s->m) + 1;
    err = apply_encode(&put, &entry);
    err = err != 0 ? err : apply_entry(apply, &input, buf_view(&entry), &result);
    kvs_assert(err == 0 && result.status == 0);
    apply_free(apply);
}

static void import_directory(struct kvs_view input)
{
    const struct bolt_end end = db_write(input, NULL, NULL);
    struct import_source *source;
    struct import_summary summary;
    struct kvs_snapshot_choice choice;
    struct drive_store store = {0};
    struct etcd_file db;
    struct etcd_file log;
    struct buf content;
    int err;

    drive_store_new(&store);
    buf_init(&content);
    (void)db_write(input, &end, &content);
    file_make(&db, store.dir, "snap", "db", &content);
    buf_clear(&content);
    log_write(input, &content);
    file_make(&log, store.dir, "wal", "0000000000000000-0000000000000000.wal", &content);
    buf_fini(&content);

    if (etcd_choose((const char *const[]){store.dir, store.dir}, 2, &choice, NULL) == 0) {
        kvs_assert(choice.n_voters_given <= 1);
    }
    err = import_open(store.dir, &source, NULL);
    kvs_assert(err == 0);
    err = import_summarise(source, &summary);
    if (import_run(source, store.m, &store.device, NULL) == 0) {
        kvs_assert(err == 0 && mvcc_revision(store.m) >= summary.revision);
        check_store(&store);
    }
    import_close(source);
    file_remove(&db);
    file_remove(&log);
    drive_store_free(&store);
}

#endif
