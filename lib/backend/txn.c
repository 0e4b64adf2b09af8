/* Transactions and single records. */
#include <string.h>

#include "backend/calls.h"
#include "backend/reader.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/view.h"

/* LMDB takes the transaction's number from its lock file, which may be damaged too. */
static int begin_writing(struct backend_txn *t)
{
    struct backend *b = t->backend;
    int err = backend_verified(b, verify_roots_again(&b->file));

    if (err != 0 || (err = backend_translate(b, mdb_txn_begin(b->env, NULL, 0, &t->txn))) != 0) {
        return err;
    }
    if (mdb_txn_id(t->txn) != b->file.pages.txn_id + 1) {
        return backend_damaged(t, "LMDB's lock table has changed");
    }
    memcpy(t->digests, b->file.digests, sizeof t->digests);
    t->checked = kvs_calloc(t->state->n_pages / 8 + 1, 1);
    return t->checked != NULL ? 0 : KVS_E_NOMEM;
}

/* `state` NULL: the latest. */
static int backend_begin(struct backend *b,
                         bool writes,
                         struct backend_state *state,
                         struct backend_txn **ret_txn)
{
    struct backend_txn *t;
    int err = backend_failure(b);

    if (err != 0) {
        return err;
    }
    t = kvs_calloc(1, sizeof *t);
    if (t == NULL) {
        return KVS_E_NOMEM;
    }
    t->backend = b;
    t->state = state != NULL ? state : backend_state_ref(b);
    if (state != NULL) {
        state->refs++;
    }
    t->writes = writes;
    for (unsigned i = 0; i < BACKEND_TABLE_COUNT; i++) {
        btree_begin(&t->tables[i].path, t, &t->state->trees[i], i);
    }
    if (writes) {
        err = begin_writing(t);
    } else if (++b->n_readers > b->options.readers_max) {
        err = KVS_E_TOO_LONG;
    }
    if (err != 0) {
        backend_end(t);
        return err;
    }
    *ret_txn = t;
    return 0;
}

int backend_read_again(const struct backend_txn *of, struct backend_txn **ret_txn)
{
    kvs_assert(!of->writes);
    return backend_begin(of->backend, false, of->state, ret_txn);
}

int backend_read_begin(struct backend *b, struct backend_txn **ret_txn)
{
    return backend_begin(b, false, NULL, ret_txn);
}

int backend_write_begin(struct backend *b, struct backend_txn **ret_txn)
{
    return backend_begin(b, true, NULL, ret_txn);
}

bool backend_has_sums(const struct backend_txn *txn)
{
    return txn->backend->sums;
}

static int backend_store_digests(struct backend_txn *txn)
{
    uint8_t bytes[BACKEND_DIGESTS_BYTES];

    backend_digests_encode(txn->digests, bytes);
    return backend_put(txn, BACKEND_META, backend_key_digests, view_make(bytes, sizeof bytes));
}

int backend_commit(struct backend_txn *txn)
{
    struct backend *b = txn->backend;
    int err = txn->changed && b->sums ? backend_store_digests(txn) : 0;
    int rc;

    kvs_assert(txn->writes);
    if (err != 0 || (err = backend_failure(b)) != 0 || !txn->changed) {
        backend_end(txn);
        return err;
    }
    rc = call_commit(txn);
    backend_end(txn);
    /* Any failure here leaves it open what is on the disk: only stopping is safe. */
    err = rc != 0 ? backend_translate(b, rc) : backend_verified(b, verify_commit(&b->file));
    return err != 0 ? err : backend_publish(b);
}

void backend_end(struct backend_txn *txn)
{
    if (txn == NULL) {
        return;
    }
    if (txn->txn != NULL && !txn->backend->is_abandoned) {
        mdb_txn_abort(txn->txn); /* with its cursors */
    }
    txn->backend->n_readers -= !txn->writes;
    backend_state_unref(txn->state);
    btree_cache_fini(&txn->cache);
    kvs_free(txn->checked);
    kvs_free(txn);
}

/* Makes the table's cursor ready for a call at `key`. */
static int txn_prepare(struct backend_txn *txn,
                       enum backend_table table,
                       struct kvs_view key,
                       enum backend_reach reach)
{
    MDB_cursor **cursor = &txn->tables[table].cursor;
    int rc;

    kvs_assert(txn->writes && key.len > 0 && key.len <= BACKEND_KEY_MAX);
    txn->found.key.len = 0;
    rc = *cursor == NULL ? call_cursor_open(txn, table, cursor) : 0;
    return rc != 0 ? backend_translate(txn->backend, rc) : backend_guard(txn, table, key, reach);
}

static int txn_find(struct backend_txn *txn,
                    enum backend_table table,
                    MDB_val *key,
                    enum backend_reach reach,
                    MDB_val *ret_value)
{
    int err = txn_prepare(txn, table, backend_view(*key), reach);

    return err != 0 ? err
                    : backend_translate(txn->backend, call_get(txn, txn->tables[table].cursor, key,
                                                               ret_value, MDB_SET_KEY));
}

int backend_get(struct backend_txn *txn,
                enum backend_table table,
                struct kvs_view key,
                struct kvs_view *ret_value)
{
    MDB_val k = backend_val(key);
    MDB_val v;
    int err;

    backend_note_read(txn->backend);
    if (!txn->writes) {
        err = backend_use_table(txn->backend, table);
        return err != 0
                   ? err
                   : reader_get(&txn->tables[table].path, key, (struct kvs_view){0}, ret_value);
    }
    err = txn_find(txn, table, &k, BACKEND_FINDS, &v);
    if (err != 0) {
        return err;
    }
    txn->found = (struct backend_found){table, backend_view(k), backend_view(v)};
    return backend_check_record(txn, table, key, backend_view(v), ret_value);
}

/* Adds a record's checksum to its table's digest (`sign` 1), or takes it out (-1). */
static void digest_change(
    struct backend_txn *txn, enum backend_table table, struct kvs_view key, uint32_t sum, int sign)
{
    if (backend_is_digested(table, key)) {
        backend_digest_add(&txn->digests[table], sum, sign);
    }
}

/* The old checksum is taken as it is stored: if it is damaged, the digest shows it from now on. */
static int put_summed(struct backend_txn *txn,
                      enum backend_table table,
                      struct kvs_view key,
                      struct kvs_view value,
                      unsigned flags)
{
    MDB_cursor *cursor = txn->tables[table].cursor;
    uint32_t sum = backend_sum(table, key, value);
    MDB_val v = {.mv_size = BACKEND_SUM_BYTES + value.len};
    int rc = MDB_KEYEXIST;

    if (txn->found.key.len > 0) {
        v = backend_val(txn->found.value);
    } else {
        rc = call_put(txn, cursor, key, &v, MDB_RESERVE | (flags != 0 ? flags : MDB_NOOVERWRITE));
    }
    if (rc == MDB_KEYEXIST && flags == 0) {
        if (v.mv_size < BACKEND_SUM_BYTES) {
            return MDB_CORRUPTED;
        }
        digest_change(txn, table, key, load_le32(v.mv_data), -1);
        v = (MDB_val){.mv_size = BACKEND_SUM_BYTES + value.len};
        rc = call_put(txn, cursor, key, &v, MDB_RESERVE);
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
    bool was_found = txn->found.table == table && view_equal(txn->found.key, key) && flags == 0;
    int err = was_found ? 0 : txn_prepare(txn, table, key, BACKEND_FINDS);
    int rc;

    kvs_assert(!(txn->backend->sums && table == BACKEND_IDX));
    if (err != 0) {
        return err;
    }
    txn->changed = true;
    rc = txn->backend->sums && !backend_is_bare(table, key)
             ? put_summed(txn, table, key, value, flags)
             : call_put(txn, txn->tables[table].cursor, key, &v, flags);
    txn->found.key.len = 0;
    /* A key out of order means that the caller has lost its place: never mend that silently. */
    return backend_translate(txn->backend, rc == MDB_KEYEXIST ? MDB_CORRUPTED : rc);
}

int backend_put(struct backend_txn *txn,
                enum backend_table table,
                struct kvs_view key,
                struct kvs_view value)
{
    return backend_write(txn, table, key, value, 0);
}

int backend_append(struct backend_txn *txn,
                   enum backend_table table,
                   struct kvs_view key,
                   struct kvs_view value)
{
    return backend_write(txn, table, key, value, MDB_APPEND);
}

static int delete_current(struct backend_txn *txn, enum backend_table table, unsigned flags)
{
    txn->changed = true;
    return backend_translate(txn->backend, call_delete(txn, txn->tables[table].cursor, flags));
}

int backend_delete(struct backend_txn *txn, enum backend_table table, struct kvs_view key)
{
    MDB_val k = backend_val(key);
    MDB_val v;
    int err = txn_find(txn, table, &k, BACKEND_DELETES, &v);

    if (err != 0) {
        return err;
    }
    if (txn->backend->sums) {
        if (v.mv_size < BACKEND_SUM_BYTES) {
            return backend_translate(txn->backend, MDB_CORRUPTED);
        }
        digest_change(txn, table, key, load_le32(v.mv_data), -1);
    }
    return delete_current(txn, table, MDB_NODUPDATA);
}

int backend_delete_dup(struct backend_txn *txn,
                       enum backend_table table,
                       struct kvs_view key,
                       struct kvs_view value)
{
    MDB_val k = backend_val(key);
    MDB_val v = backend_val(value);
    int err = txn_prepare(txn, table, key, BACKEND_DELETES);

    kvs_assert(!txn->backend->sums);
    if (err == 0) {
        err = backend_translate(txn->backend,
                                call_get(txn, txn->tables[table].cursor, &k, &v, MDB_GET_BOTH));
    }
    return err != 0 ? err : delete_current(txn, table, 0);
}

uint64_t backend_count(struct backend_txn *txn, enum backend_table table)
{
    MDB_stat stat = {.ms_entries = txn->state->trees[table].entries};
    int rc = txn->writes ? mdb_stat(txn->txn, txn->backend->tables[table], &stat) : 0;

    (void)backend_translate(txn->backend, rc); /* the commit fails then */
    return stat.ms_entries;
}
