/* Rewrites a store of format 1 in format 2, as a job like a shrink: into another file, which takes
 * the place of the old one only when it is complete, verified and synced. The index is built from
 * the history, and compared with the old tables by its counts. */
#include <unistd.h>

#include "base/checksum.h"
#include "base/view.h"
#include "mvcc/batch.h"
#include "mvcc/mvcc_int.h"

#define MIGRATE_SPARE_BYTES ((uint64_t)32 << 20) /* left on the disk for the log */

struct migration {
    struct backend_txn *from;
    struct batch to;
    struct gen *gen;
    const struct mvcc_options *options;
};

static int migrate_flush(struct migration *g)
{
    int err;

    gen_link(g->gen);
    err = batch_write(&g->to, g->gen);
    gen_unref(g->gen);
    g->gen = gen_new();
    if (err == 0 && g->gen == NULL) {
        return KVS_E_NOMEM;
    }
    return err != 0 ? err : batch_step(&g->to);
}

static int migrate_version(struct migration *g, struct kvs_view key, struct kvs_view value)
{
    struct gen_version *v;
    struct record r;
    struct rev rev;
    int err;

    if ((err = record_rev_decode(key, &rev)) != 0 ||
        (err = record_hist_decode(rev, value, true, &r)) != 0) {
        return read_result(g->from, err);
    }
    err =
        gen_add(g->gen, &r, checksum64(r.key.data, r.key.len, g->options->hash_seed), 0, NULL, &v);
    return err != 0 || gen_bytes(g->gen) < g->options->freeze_bytes ? err : migrate_flush(g);
}

static int migrate_table(struct migration *g, struct backend *source, enum backend_table table)
{
    struct backend_cursor *c;
    struct kvs_view key = {0};
    struct kvs_view value = {0};
    int err = backend_cursor_open(g->from, table, &c);

    if (err != 0) {
        return err;
    }
    for (err = backend_seek(c, key, &key, &value); err == 0; err = backend_next(c, &key, &value)) {
        if (table == BACKEND_HIST) {
            err = migrate_version(g, key, value);
        } else if (table == BACKEND_META && view_equal(key, meta_key_state(g->from))) {
            err = backend_put(g->to.txn, table, meta_key_state(g->to.txn), value);
        } else if (table != BACKEND_META || !view_equal(key, backend_key_format)) {
            err = backend_put(g->to.txn, table, key, value);
        }
        if (err != 0) {
            break;
        }
        if (table == BACKEND_HIST && g->gen->n_versions == 0) {
            backend_release_map(source);
        }
    }
    backend_cursor_close(c);
    return err == KVS_E_NOT_FOUND ? 0 : err;
}

static int migrate_tables(struct migration *g, struct backend *source)
{
    int err = format_mark(g->to.txn);

    if (err != 0 || (err = migrate_table(g, source, BACKEND_HIST)) != 0 ||
        (err = migrate_flush(g)) != 0 || (err = migrate_table(g, source, BACKEND_META)) != 0) {
        return err;
    }
    for (int table = BACKEND_LEASES; err == 0 && table < BACKEND_TABLE_COUNT; table++) {
        err = migrate_table(g, source, (enum backend_table)table);
    }
    if (err == 0 && ((uint64_t)g->to.n_live != backend_count(g->from, BACKEND_CUR) ||
                     backend_count(g->to.txn, BACKEND_LEASE_KEYS) !=
                         backend_count(g->from, BACKEND_LEASE_KEYS))) {
        err = backend_damaged(g->from, "the current keys do not match the history");
    }
    return err;
}

static int migrate_into(struct store_job *j, const char *path)
{
    const struct backend_options options = {
        .dir = j->dir, .map_bytes = j->map_bytes, .sums = true, .draft = path};
    struct migration g = {.options = &j->m->options,
                          .to = {.compact = j->compact_target, .migrates = true},
                          .gen = gen_new()};
    int err = g.gen != NULL ? backend_read_begin(j->backend, &g.from) : KVS_E_NOMEM;

    if (err == 0 && (err = backend_open(&options, &g.to.backend, NULL)) == 0 &&
        (err = batch_begin(&g.to)) == 0) {
        err = batch_end(&g.to, migrate_tables(&g, j->backend));
    }
    backend_unref(g.to.backend);
    backend_end(g.from);
    gen_unref(g.gen);
    return err;
}

/* A disk that the draft fills would stop the log. */
static int migrate_check_room(struct store_job *j)
{
    struct backend_size size;
    int err = backend_get_size(j->backend, &size);

    if (err == 0 && !backend_has_room(j->dir, size.in_use_bytes + MIGRATE_SPARE_BYTES)) {
        return KVS_E_FULL;
    }
    return err;
}

int migrate_file(struct store_job *j, bool *ret_replaced)
{
    char path[STORE_PATH_MAX];
    int err = store_path(j->dir, STORE_MIGRATE_PART, path);

    *ret_replaced = false;
    if (err != 0) {
        return err;
    }
    (void)unlink(path);
    if ((err = migrate_check_room(j)) != 0 || (err = migrate_into(j, path)) != 0 ||
        (err = mvcc_verify_replacement(j->m, path)) != 0) {
        (void)unlink(path);
        return err;
    }
    *ret_replaced = true;
    return backend_replace(j->dir, path);
}
