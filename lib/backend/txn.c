/* Transactions and single records. */
#include <string.h>

#include "backend/backend_int.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/view.h"

int backend_load_digests(struct backend_txn *txn)
{
    struct kvs_view value = {0};
    MDB_envinfo info;
    int err = backend_translate(txn->backend, mdb_env_info(txn->backend->env, &info));

    if (err != 0) {
        return err;
    }
    txn->file_bytes = ((uint64_t)info.me_last_pgno + 1) << txn->backend->page_shift;
    err = backend_get(txn, BACKEND_META, backend_key_digests, &value);
    if (err == 0) {
        err = backend_digests_decode(value, txn->digests);
    }
    return err == KVS_E_NOT_FOUND ? backend_damaged(txn, "the digests are missing") : err;
}

static int backend_begin(struct backend *b, bool writes, struct backend_txn **ret_txn)
{
    struct backend_txn *t;
    int err = backend_failure(b);
    int rc;

    if (err != 0 || (writes && (err = backend_check_roots(b)) != 0)) {
        return err;
    }
    t = kvs_malloc(sizeof *t);
    if (t == NULL) {
        return KVS_E_NOMEM;
    }
    *t = (struct backend_txn){.backend = b, .writes = writes};
    rc = mdb_txn_begin(b->env, NULL, writes ? 0 : MDB_RDONLY, &t->txn);
    if (rc != 0) {
        kvs_free(t);
        return backend_translate(b, rc);
    }
    if (b->sums && (err = backend_load_digests(t)) != 0) {
        backend_end(t);
        return err;
    }
    *ret_txn = t;
    return 0;
}

int backend_read_begin(struct backend *b, struct backend_txn **ret_txn)
{
    return backend_begin(b, false, ret_txn);
}

int backend_write_begin(struct backend *b, struct backend_txn **ret_txn)
{
    return backend_begin(b, true, ret_txn);
}

bool backend_has_sums(const struct backend_txn *txn)
{
    return txn->backend->sums;
}

int backend_store_digests(struct backend_txn *txn)
{
    uint8_t bytes[BACKEND_DIGESTS_BYTES];

    backend_digests_encode(txn->digests, bytes);
    return backend_put(txn, BACKEND_META, backend_key_digests, view_make(bytes, sizeof bytes));
}

int backend_commit(struct backend_txn *txn)
{
    struct backend *b = txn->backend;
    int code = txn->digests_changed ? backend_store_digests(txn) : 0;
    int rc;

    kvs_assert(txn->writes);
    if (code != 0) {
        backend_end(txn);
        return code;
    }
    backend_enter();
    rc = mdb_txn_commit(txn->txn);
    backend_leave();
    kvs_free(txn);
    /* Any failure here leaves it open what is on the disk: only stopping is safe. */
    return rc != 0 ? backend_translate(b, rc) : backend_note_roots(b);
}

void backend_end(struct backend_txn *txn)
{
    if (txn == NULL) {
        return;
    }
    for (size_t i = 0; i < BACKEND_TABLE_COUNT; i++) {
        mdb_cursor_close(txn->cursors[i]);
    }
    mdb_txn_abort(txn->txn);
    kvs_free(txn);
}

static int txn_cursor(struct backend_txn *txn, enum backend_table table, MDB_cursor **ret_cursor)
{
    int rc = 0;

    if (txn->cursors[table] == NULL) {
        rc = backend_open_cursor(txn, table, &txn->cursors[table]);
    }
    *ret_cursor = txn->cursors[table];
    return rc;
}

/* A damaged key looks like an absent one, but the search ends beside it. */
static int get_checked(struct backend_txn *txn,
                       enum backend_table table,
                       MDB_cursor *cursor,
                       struct kvs_view key,
                       struct kvs_view *ret_value)
{
    struct kvs_view value;
    MDB_val k = backend_val(key);
    MDB_val v;
    int rc = backend_move_cursor(cursor, &k, &v, MDB_SET_RANGE);
    int err;

    if (rc != 0 && rc != MDB_NOTFOUND) {
        return backend_translate(txn->backend, rc);
    }
    if (rc == 0 && (err = backend_check_record(txn, table, k, v, &value)) != 0) {
        return err;
    }
    if (rc == 0 && view_equal(backend_view(k), key)) {
        *ret_value = value;
        return 0;
    }
    err = backend_check_gap(txn, table, cursor, key, rc == 0 ? &k : NULL);
    return err != 0 ? err : KVS_E_NOT_FOUND;
}

int backend_get(struct backend_txn *txn,
                enum backend_table table,
                struct kvs_view key,
                struct kvs_view *ret_value)
{
    MDB_val k = backend_val(key);
    MDB_cursor *cursor;
    MDB_val v;
    int rc = txn_cursor(txn, table, &cursor);

    kvs_assert(key.len > 0 && key.len <= BACKEND_KEY_MAX);
    backend_note_read(txn->backend);
    if (rc == 0 && txn->backend->sums) {
        return get_checked(txn, table, cursor, key, ret_value);
    }
    if (rc == 0) {
        backend_enter();
        rc = mdb_get(txn->txn, txn->backend->tables[table], &k, &v);
        backend_leave();
    }
    if (rc != 0) {
        return backend_translate(txn->backend, rc);
    }
    *ret_value = backend_view(v);
    return 0;
}

/* Adds a record's checksum to its table's digest (`sign` 1), or takes it out (-1). */
static void digest_change(
    struct backend_txn *txn, enum backend_table table, struct kvs_view key, uint32_t sum, int sign)
{
    if (backend_is_digested(table, key)) {
        backend_digest_add(&txn->digests[table], sum, sign);
        txn->digests_changed = true;
        if (txn->backend->scrub != NULL) {
            backend_scrub_follow(txn->backend->scrub, table, key, sum, sign);
        }
    }
}

static int put_at(MDB_cursor *cursor, struct kvs_view key, MDB_val *value, unsigned flags)
{
    MDB_val k = backend_val(key);
    int rc;

    backend_enter();
    rc = mdb_cursor_put(cursor, &k, value, flags);
    backend_leave();
    return rc;
}

/* The old checksum is taken as it is stored: if it is damaged, the digest shows it from now on. */
static int put_summed(struct backend_txn *txn,
                      enum backend_table table,
                      struct kvs_view key,
                      struct kvs_view value,
                      unsigned flags)
{
    MDB_cursor *cursor = txn->cursors[table];
    uint32_t sum = backend_sum(table, key, value);
    MDB_val v = {.mv_size = BACKEND_SUM_BYTES + value.len};
    int rc = put_at(cursor, key, &v, MDB_RESERVE | (flags != 0 ? flags : MDB_NOOVERWRITE));

    if (rc == MDB_KEYEXIST && flags == 0) {
        if (v.mv_size < BACKEND_SUM_BYTES) {
            return MDB_CORRUPTED;
        }
        digest_change(txn, table, key, load_le32(v.mv_data), -1);
        v = (MDB_val){.mv_size = BACKEND_SUM_BYTES + value.len};
        rc = put_at(cursor, key, &v, MDB_RESERVE);
    }
    if (rc == 0) {
        store_le32(v.mv_data, sum);
        if (value.len > 0) {
            memcpy((uint8_t *)v.mv_data + BACKEND_SUM_BYTES, value.data, value.len);
        }
        digest_change(txn, table, key, sum, 1);
    }
    return rc;
}

static int backend_write(struct backend_txn *txn,
                         enum backend_table table,
                         struct kvs_view key,
                         struct kvs_view value,
                         unsigned flags)
{
    MDB_val v = backend_val(value);
    MDB_cursor *cursor;
    int rc = txn_cursor(txn, table, &cursor);

    kvs_assert(txn->writes && !(txn->backend->sums && table == BACKEND_IDX));
    kvs_assert(key.len > 0 && key.len <= BACKEND_KEY_MAX);
    if (rc != 0) {
        return rc;
    }
    return txn->backend->sums && !backend_is_bare(table, key)
               ? put_summed(txn, table, key, value, flags)
               : put_at(cursor, key, &v, flags);
}

int backend_put(struct backend_txn *txn,
                enum backend_table table,
                struct kvs_view key,
                struct kvs_view value)
{
    return backend_translate(txn->backend, backend_write(txn, table, key, value, 0));
}

int backend_append(struct backend_txn *txn,
                   enum backend_table table,
                   struct kvs_view key,
                   struct kvs_view value)
{
    int rc = backend_write(txn, table, key, value, MDB_APPEND);

    /* A key out of order means that the caller has lost its place: never mend that silently. */
    return rc == MDB_KEYEXIST ? backend_translate(txn->backend, MDB_CORRUPTED)
                              : backend_translate(txn->backend, rc);
}

static int delete_summed(struct backend_txn *txn, enum backend_table table, struct kvs_view key)
{
    MDB_val k = backend_val(key);
    MDB_cursor *cursor;
    MDB_val v;
    int rc = txn_cursor(txn, table, &cursor);

    if (rc != 0 || (rc = backend_move_cursor(cursor, &k, &v, MDB_SET)) != 0) {
        return rc;
    }
    if (v.mv_size < BACKEND_SUM_BYTES) {
        return MDB_CORRUPTED;
    }
    digest_change(txn, table, key, load_le32(v.mv_data), -1);
    backend_enter();
    rc = mdb_cursor_del(cursor, 0);
    backend_leave();
    return rc;
}

static int
delete_plain(struct backend_txn *txn, enum backend_table table, MDB_val key, MDB_val *dup)
{
    int rc;

    backend_enter();
    rc = mdb_del(txn->txn, txn->backend->tables[table], &key, dup);
    backend_leave();
    return rc;
}

int backend_delete(struct backend_txn *txn, enum backend_table table, struct kvs_view key)
{
    kvs_assert(txn->writes);
    return backend_translate(txn->backend, txn->backend->sums
                                               ? delete_summed(txn, table, key)
                                               : delete_plain(txn, table, backend_val(key), NULL));
}

int backend_delete_dup(struct backend_txn *txn,
                       enum backend_table table,
                       struct kvs_view key,
                       struct kvs_view value)
{
    MDB_val v = backend_val(value);

    kvs_assert(txn->writes && !txn->backend->sums);
    return backend_translate(txn->backend, delete_plain(txn, table, backend_val(key), &v));
}

uint64_t backend_count(struct backend_txn *txn, enum backend_table table)
{
    MDB_stat stat;
    int rc = mdb_stat(txn->txn, txn->backend->tables[table], &stat);

    kvs_assert(rc == 0);
    return stat.ms_entries;
}
