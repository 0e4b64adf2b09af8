/* The table of k3s, which `keelson migrate` turns into a snapshot of etcd. The input is a list of
 * rows; the file's own format is SQLite's business. Read by our reader of etcd's files, the
 * snapshot has the last row of each object that is not deleted, in order, and each lease that they
 * name. */
#include <sqlite3.h>

#include "cluster/migrate/kine.h"
#include "etcd/db.h"
#include "input.h"
#include "quiet.h"
#include "work_dir.h"

enum { ROWS_MAX = 400 };
enum { IS_DELETED = 1, IS_ELSEWHERE = 2, HAS_TEXT = 4, HAS_NULLS = 8, IS_LONG = 16 };

struct row {
    int64_t id;
    int64_t created;
    int64_t lease;
    const char *name;
    struct kvs_view value;
    uint8_t flags;
};

static struct {
    char from[WORK_PATH_BYTES];
    char to[WORK_PATH_BYTES];
    sqlite3 *db;
    sqlite3_stmt *insert;
    struct row rows[ROWS_MAX];
    size_t n_rows;
} world;

static void run(const char *sql)
{
    kvs_assert(sqlite3_exec(world.db, sql, NULL, NULL, NULL) == SQLITE_OK);
}

static void world_open(void)
{
    work_dir_make();
    (void)work_path(world.to, "snapshot");
    kvs_assert(sqlite3_open(work_path(world.from, "state.db"), &world.db) == SQLITE_OK);
    run("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; CREATE TABLE kine (id INTEGER "
        "PRIMARY KEY, name INTEGER, deleted INTEGER, create_revision INTEGER, lease INTEGER, "
        "value BLOB)");
    kvs_assert(sqlite3_prepare_v2(world.db, "INSERT INTO kine VALUES (?, ?, ?, ?, ?, ?)", -1,
                                  &world.insert, NULL) == SQLITE_OK);
}

/* Mostly small, sometimes at the limits. */
static int64_t take_number(struct kvs_view *input)
{
    static const int64_t extremes[] = {-1, INT64_MIN, INT32_MAX, INT64_MAX - ROWS_MAX, INT64_MAX};
    uint8_t byte = take_byte(input);

    return byte > 250 ? extremes[byte - 251] : byte;
}

static void insert(const struct row *r)
{
    sqlite3_stmt *s = world.insert;

    (void)sqlite3_clear_bindings(s);
    (void)sqlite3_bind_int64(s, 1, r->id);
    (void)sqlite3_bind_text(s, 2, r->name, -1, SQLITE_STATIC);
    (void)sqlite3_bind_int(s, 3, r->flags & IS_DELETED);
    if ((r->flags & HAS_NULLS) == 0) {
        (void)sqlite3_bind_int64(s, 4, r->created);
        (void)sqlite3_bind_int64(s, 5, r->lease);
        (void)((r->flags & HAS_TEXT) != 0
                   ? sqlite3_bind_text(s, 6, r->value.data, (int)r->value.len, SQLITE_STATIC)
                   : sqlite3_bind_blob(s, 6, r->value.data, (int)r->value.len, SQLITE_STATIC));
    }
    kvs_assert(sqlite3_step(s) == SQLITE_DONE && sqlite3_reset(s) == SQLITE_OK);
}

static void fill(struct kvs_view input)
{
    int64_t id = take_number(&input);

    run("BEGIN; DELETE FROM kine");
    for (world.n_rows = 0; input.len > 0 && world.n_rows < ROWS_MAX && id < INT64_MAX;) {
        struct row *r = &world.rows[world.n_rows++];

        *r = (struct row){.id = ++id, .flags = take_byte(&input)};
        r->name = textf("%s%s", (r->flags & IS_ELSEWHERE) != 0 ? "" : "/registry/",
                        text_of(take(&input, '\n')));
        if ((r->flags & HAS_NULLS) == 0) {
            r->created = take_number(&input);
            r->lease = take_number(&input);
            r->value = (r->flags & IS_LONG) != 0 ? take(&input, 0xff) : take(&input, '\n');
        }
        insert(r);
    }
    run("COMMIT");
}

static bool is_current(const struct row *r)
{
    for (const struct row *later = r + 1; later < world.rows + world.n_rows; later++) {
        if (text_is(later->name, r->name)) {
            return false;
        }
    }
    return (r->flags & IS_DELETED) == 0 && view_starts_with(view_str(r->name), "/registry/") &&
           !text_is(r->name, "/registry/health");
}

static void check_row(const struct row *r, struct bolt_cursor *keys)
{
    struct mvcc_change change;
    struct kvs_view key;
    struct kvs_view value;

    kvs_assert(bolt_next(keys, &key, &value, NULL) == 0);
    kvs_assert(etcd_change_read(key, value, &change) == 0 && !change.deleted);
    kvs_assert(view_equal_str(change.kv.key, r->name) && view_equal(change.kv.value, r->value));
    kvs_assert(change.kv.mod_revision == r->id);
    kvs_assert(change.kv.create_revision == (r->created > 0 ? r->created : r->id));
    kvs_assert(change.kv.lease == (r->lease > 0 ? r->lease : 0));
}

static void check_snapshot(struct kvs_view file)
{
    struct etcd_lease *leases;
    struct bolt_bucket bucket;
    struct bolt_cursor keys;
    struct kvs_view rest;
    struct bolt b;
    size_t n;
    ARENA(arena);

    kvs_assert(bolt_open(file, &b) == 0 && etcd_leases_read(&b, &arena, &leases, &n) == 0);
    kvs_assert(bolt_find(&b, "key", &bucket) == 0 && bolt_begin(&b, &bucket, &keys) == 0);
    for (const struct row *r = world.rows; r < world.rows + world.n_rows; r++) {
        bool has_lease = r->lease <= 0;

        if (!is_current(r)) {
            continue;
        }
        check_row(r, &keys);
        for (size_t i = 0; i < n; i++) {
            has_lease = has_lease || (leases[i].id == r->lease && leases[i].ttl_s > 0);
        }
        kvs_assert(has_lease);
    }
    kvs_assert(bolt_next(&keys, &rest, &rest, NULL) == KVS_E_NOT_FOUND);
}

static void fuzz(struct kvs_view input)
{
    bool has_objects = false;
    bool is_sound = true;
    BUF(file);

    if (world.db == NULL) {
        world_open();
    }
    fill(input);
    for (const struct row *r = world.rows; r < world.rows + world.n_rows; r++) {
        if (is_current(r)) {
            has_objects = true;
            is_sound = is_sound && r->id > 0;
        }
    }
    if (!kine_convert(world.from, world.to)) {
        kvs_assert(!has_objects || !is_sound);
        return;
    }
    kvs_assert(has_objects);
    work_read(world.to, &file);
    check_snapshot(buf_view(&file));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    quietly(fuzz, view_make(data, size));
    return 0;
}
