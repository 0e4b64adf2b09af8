/* What an import reads of an etcd's files, from arbitrary bytes. The first byte chooses: a database
 * whose first page has a good sum (the fuzzer cannot make one), a log, the log of a member that was
 * restored, one entry of a log, or the records of a whole data directory. */
#include <stdlib.h>
#include <string.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/view.h"
#include "etcd/db.h"
#include "etcd/entry.h"
#include "etcd/log.h"
#include "etcd/restored.h"
#include "import_directory.h"

#define META_AT 16
#define SUM_AT  (META_AT + 56)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void make_first_page(uint8_t *file, size_t size)
{
    uint64_t sum = UINT64_C(0xcbf29ce484222325);

    store_le32(file + META_AT, 0xED0CDAEDu);
    store_le32(file + META_AT + 4, 2);
    store_le32(file + META_AT + 8, 512);
    store_le64(file + META_AT + 40, size / 512);
    for (size_t i = META_AT; i < SUM_AT; i++) {
        sum = (sum ^ file[i]) * UINT64_C(0x100000001b3);
    }
    store_le64(file + SUM_AT, sum);
}

static void read_all(const struct bolt *b, const struct bolt_bucket *bucket, unsigned depth)
{
    struct bolt_cursor c;
    struct bolt_bucket inner;
    struct kvs_view key;
    struct kvs_view value;
    int err = bolt_begin(b, bucket, &c);

    while (err == 0 && (err = bolt_next(&c, &key, &value, &inner)) == 0) {
        struct mvcc_change change;

        if (etcd_change_read(key, value, &change) == 0) {
            kvs_assert(change.kv.mod_revision > 0);
        }
        if ((inner.root != 0 || inner.inlined.len > 0) && depth > 0) {
            read_all(b, &inner, depth - 1);
        }
    }
}

static void read_db(uint8_t *file, size_t size, struct arena *arena)
{
    struct etcd_lease *leases;
    struct etcd_meta meta;
    struct bolt b;
    size_t n;

    if (size >= SUM_AT + 8) {
        make_first_page(file, size);
    }
    if (bolt_open(view_make(file, size), &b) == 0) {
        read_all(&b, &b.root, 1);
        (void)(etcd_meta_read(&b, &meta) + etcd_leases_read(&b, arena, &leases, &n));
    }
}

static void read_log(const uint8_t *data, size_t size)
{
    struct etcd_log log;

    etcd_log_init(&log, 0);
    (void)(etcd_log_add(&log, view_make(data, size), true) + 0);
    for (size_t i = 0; i < log.n_entries; i++) {
        kvs_assert(log.entries[i].index == log.after + i + 1);
    }
    etcd_log_fini(&log);
}

static void read_restored(const uint8_t *data, size_t size, struct arena *arena)
{
    struct etcd_restored restored;

    if (etcd_restored_parse(view_make(data, size), arena, &restored) == 0) {
        kvs_assert(restored.n_members > 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ARENA(arena);
    struct etcd_request request;
    uint8_t *copy;

    if (size < 2) {
        return 0;
    }
    copy = malloc(size - 1);
    kvs_assert(copy != NULL);
    memcpy(copy, data + 1, size - 1);
    switch (data[0] % 5) {
    case 0:
        read_db(copy, size - 1, &arena);
        break;
    case 1:
        read_log(copy, size - 1);
        break;
    case 2:
        read_restored(copy, size - 1, &arena);
        break;
    case 3:
        (void)(etcd_entry_read(view_make(copy, size - 1), &arena, &request) + 0);
        break;
    default:
        import_directory(view_make(copy, size - 1));
    }
    free(copy);
    return 0;
}
