/* Cursors over one table. */
#include "backend/backend_int.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/bytes.h"
#include "base/view.h"

int backend_open_cursor(struct backend_txn *txn, enum backend_table table, MDB_cursor **ret_cursor)
{
    int rc;

    backend_enter();
    rc = mdb_cursor_open(txn->txn, txn->backend->tables[table], ret_cursor);
    backend_leave();
    return rc;
}

int backend_move_cursor(MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op)
{
    int rc;

    backend_enter();
    rc = mdb_cursor_get(cursor, key, value, op);
    backend_leave();
    return rc;
}

int backend_cursor_open(struct backend_txn *txn,
                        enum backend_table table,
                        struct backend_cursor **ret_cursor)
{
    struct backend_cursor *c = kvs_malloc(sizeof *c);
    int rc;

    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    *c = (struct backend_cursor){.txn = txn, .table = table};
    rc = backend_open_cursor(txn, table, &c->cursor);
    if (rc != 0) {
        kvs_free(c);
        return backend_translate(txn->backend, rc);
    }
    *ret_cursor = c;
    return 0;
}

void backend_cursor_close(struct backend_cursor *c)
{
    if (c != NULL) {
        mdb_cursor_close(c->cursor);
        kvs_free(c);
    }
}

/* In a snapshot: keys ascend, and all records together make up the digest. */
static int cursor_pass(struct backend_cursor *c, MDB_cursor_op op, MDB_val key, MDB_val value)
{
    if (op != MDB_NEXT_NODUP) {
        c->from_first = op == MDB_FIRST;
        c->seen = (struct backend_digest){0};
    } else if (view_compare(c->key, backend_view(key)) >= 0) {
        return backend_damaged(c->txn, "keys are out of order");
    }
    c->key = backend_view(key);
    if (c->from_first && backend_is_digested(c->table, c->key)) {
        backend_digest_add(&c->seen, load_le32(value.mv_data), 1);
    }
    return 0;
}

static int cursor_end(struct backend_cursor *c, MDB_cursor_op op)
{
    const struct backend_digest *digest = &c->txn->digests[c->table];
    bool wrong = op == MDB_FIRST
                     ? digest->count > 0
                     : op == MDB_NEXT_NODUP && c->from_first &&
                           (c->seen.sum != digest->sum || c->seen.count != digest->count);

    return wrong ? backend_damaged(c->txn, "a table does not match its digest") : KVS_E_NOT_FOUND;
}

static int backend_move(struct backend_cursor *c,
                        MDB_val *key,
                        MDB_cursor_op op,
                        struct kvs_view *ret_key,
                        struct kvs_view *ret_value)
{
    struct backend_txn *txn = c->txn;
    MDB_val value;
    int rc = backend_move_cursor(c->cursor, key, &value, op);
    int err;

    backend_note_read(txn->backend);
    if (rc != 0) {
        return rc == MDB_NOTFOUND && txn->backend->sums ? cursor_end(c, op)
                                                        : backend_translate(txn->backend, rc);
    }
    *ret_key = backend_view(*key);
    if (!txn->backend->sums) {
        *ret_value = backend_view(value);
        return 0;
    }
    err = backend_check_record(txn, c->table, *key, value, ret_value);
    return err != 0 || txn->writes ? err : cursor_pass(c, op, *key, value);
}

int backend_seek(struct backend_cursor *c,
                 struct kvs_view key,
                 struct kvs_view *ret_key,
                 struct kvs_view *ret_value)
{
    MDB_val k = backend_val(key);
    int err;

    kvs_assert(key.len <= BACKEND_KEY_MAX);
    err = backend_move(c, &k, key.len > 0 ? MDB_SET_RANGE : MDB_FIRST, ret_key, ret_value);
    if (!c->txn->backend->sums || key.len == 0 ||
        (err == 0 ? view_equal(*ret_key, key) : err != KVS_E_NOT_FOUND)) {
        return err;
    }
    err = backend_check_gap(c->txn, c->table, c->cursor, key, err == 0 ? &k : NULL);
    k = backend_val(key);
    return err != 0 ? err : backend_move(c, &k, MDB_SET_RANGE, ret_key, ret_value);
}

int backend_next(struct backend_cursor *c, struct kvs_view *ret_key, struct kvs_view *ret_value)
{
    MDB_val k;

    return backend_move(c, &k, MDB_NEXT_NODUP, ret_key, ret_value);
}

int backend_last(struct backend_cursor *c, struct kvs_view *ret_key, struct kvs_view *ret_value)
{
    MDB_val k;

    return backend_move(c, &k, MDB_LAST, ret_key, ret_value);
}

int backend_seek_dup(struct backend_cursor *c,
                     struct kvs_view key,
                     struct kvs_view value,
                     struct kvs_view *ret_value)
{
    MDB_val k = backend_val(key);
    MDB_val v = backend_val(value);
    int rc = backend_move_cursor(c->cursor, &k, &v, MDB_GET_BOTH_RANGE);

    if (rc != 0) {
        return backend_translate(c->txn->backend, rc);
    }
    *ret_value = backend_view(v);
    return 0;
}

int backend_next_dup(struct backend_cursor *c, struct kvs_view *ret_value)
{
    MDB_val k;
    MDB_val v;
    int rc = backend_move_cursor(c->cursor, &k, &v, MDB_NEXT_DUP);

    if (rc != 0) {
        return backend_translate(c->txn->backend, rc);
    }
    *ret_value = backend_view(v);
    return 0;
}
