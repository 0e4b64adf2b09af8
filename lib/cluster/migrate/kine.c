#include "cluster/migrate/kine.h"

#include <errno.h>
#include <sqlite3.h>
#include <stdio.h>

#include "cluster/script/scratch.h"
#include "etcd/record.h"

#define CURRENT                                                                                    \
    " FROM kine WHERE id IN (SELECT MAX(id) FROM kine GROUP BY name) AND deleted = 0 "             \
    "AND name GLOB '/registry/*' AND name != '/registry/health'"
#define KEYS   "SELECT id, name, value, create_revision, MAX(lease, 0)" CURRENT " ORDER BY id"
#define LEASES "SELECT DISTINCT lease" CURRENT " AND lease > 0 ORDER BY lease"

struct conversion {
    sqlite3 *db;
    struct bolt_writer writer;
    struct buf pages;
    FILE *file;
    size_t n_rows;
};

static struct kvs_view column(sqlite3_stmt *row, int index)
{
    const void *data = sqlite3_column_blob(row, index);

    return view_make(data, (size_t)sqlite3_column_bytes(row, index));
}

static void write_key(struct bolt_writer *to, sqlite3_stmt *row)
{
    int64_t id = sqlite3_column_int64(row, 0);
    int64_t created = sqlite3_column_int64(row, 3); /* 0 in the row that creates it */
    const struct mvcc_change change = {.kv = {.key = column(row, 1),
                                              .value = column(row, 2),
                                              .create_revision = created > 0 ? created : id,
                                              .mod_revision = id,
                                              .version = 1,
                                              .lease = sqlite3_column_int64(row, 4)}};

    etcd_change_write(to, &change);
}

/* In kine, the ID of a lease is its duration. */
static void write_lease(struct bolt_writer *to, sqlite3_stmt *row)
{
    int64_t seconds = sqlite3_column_int64(row, 0);

    etcd_lease_write(to, &(struct lease_info){.id = seconds, .granted_ttl_s = seconds});
}

static void write_pages(struct conversion *c)
{
    if (c->pages.len > 0) {
        (void)fwrite(c->pages.data, 1, c->pages.len, c->file); /* ferror tells */
        buf_consume(&c->pages, c->pages.len);
    }
}

static bool fail_to_read(const struct conversion *c)
{
    return fail("cannot read the database of k3s: %s", sqlite3_errmsg(c->db));
}

static bool write_bucket(struct conversion *c,
                         const char *name,
                         const char *query,
                         void (*write_row)(struct bolt_writer *to, sqlite3_stmt *row))
{
    sqlite3_stmt *rows;

    if (sqlite3_prepare_v2(c->db, query, -1, &rows, NULL) != SQLITE_OK) {
        return fail_to_read(c);
    }
    for (; sqlite3_step(rows) == SQLITE_ROW; c->n_rows++) {
        if (sqlite3_column_int64(rows, 0) <= 0) {
            (void)sqlite3_finalize(rows);
            return fail("the database of k3s has a row with an invalid id or lease");
        }
        write_row(&c->writer, rows);
        write_pages(c);
    }
    bolt_writer_end_bucket(&c->writer, name);
    return sqlite3_finalize(rows) == SQLITE_OK || fail_to_read(c);
}

/* The first pass only finds `end`. */
static bool pass(struct conversion *c, bool is_first, struct bolt_end *end)
{
    bool ok;

    bolt_writer_init(&c->writer, is_first ? NULL : end, &c->pages);
    ok = write_bucket(c, "key", KEYS, write_key) && write_bucket(c, "lease", LEASES, write_lease);
    bolt_writer_end_bucket(&c->writer, "meta");
    *end = bolt_writer_end(&c->writer);
    write_pages(c);
    ok = ok && (!c->writer.failed || fail("out of memory"));
    bolt_writer_fini(&c->writer);
    return ok && (c->n_rows > 0 || fail("the database of k3s has no objects"));
}

bool kine_convert(const char *path, const char *to)
{
    struct conversion c = {.file = fopen(to, "we")};
    struct bolt_end end = {0};
    bool ok;

    if (c.file == NULL) {
        return fail("cannot create %s: %s", to, strerror(errno));
    }
    buf_init(&c.pages);
    ok = (sqlite3_open(path, &c.db) == SQLITE_OK ||
          fail("cannot open %s: %s", path, sqlite3_errmsg(c.db))) &&
         pass(&c, true, &end) && pass(&c, false, &end) &&
         ((fflush(c.file) == 0 && ferror(c.file) == 0) ||
          fail("cannot write %s: %s", to, strerror(errno)));
    (void)sqlite3_close(c.db);
    (void)fclose(c.file);
    buf_fini(&c.pages);
    return ok;
}
