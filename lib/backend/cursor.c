/* Cursors over one table. */
#include "backend/calls.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "backend/reader.h"
#include "base/view.h"

int backend_cursor_open(struct backend_txn *txn,
                        enum backend_table table,
                        struct backend_cursor **ret_cursor)
{
    struct backend_cursor *c = kvs_malloc(sizeof *c);
    int err;

    if (c == NULL) {
        return KVS_E_NOMEM;
    }
    *c = (struct backend_cursor){.txn = txn, .table = table};
    btree_begin(&c->path, txn, &txn->state->trees[table], table);
    err = txn->writes ? backend_translate(txn->backend, call_cursor_open(txn, table, &c->cursor))
                      : backend_use_table(txn->backend, table);
    if (err != 0) {
        kvs_free(c);
        return err;
    }
    *ret_cursor = c;
    return 0;
}

void backend_cursor_close(struct backend_cursor *c)
{
    if (c != NULL && c->cursor != NULL && !c->txn->backend->is_abandoned) {
        mdb_cursor_close(c->cursor);
    }
    kvs_free(c);
}

/* The guard at the arrival also covers the next step. */
static int backend_move(struct backend_cursor *c,
                        struct kvs_view to,
                        MDB_cursor_op op,
                        struct kvs_view *ret_key,
                        struct kvs_view *ret_value)
{
    struct backend_txn *txn = c->txn;
    MDB_val key = backend_val(to);
    MDB_val value;
    int err = op != MDB_NEXT_NODUP ? backend_guard(txn, c->table, to, BACKEND_MOVES) : 0;

    if (err != 0 ||
        (err = backend_translate(txn->backend, call_get(c->txn, c->cursor, &key, &value, op))) !=
            0 ||
        (err = backend_guard(txn, c->table, backend_view(key), BACKEND_MOVES)) != 0) {
        return err;
    }
    *ret_key = backend_view(key);
    return backend_check_record(txn, c->table, *ret_key, backend_view(value), ret_value);
}

int backend_seek(struct backend_cursor *c,
                 struct kvs_view key,
                 struct kvs_view *ret_key,
                 struct kvs_view *ret_value)
{
    kvs_assert(key.len <= BACKEND_KEY_MAX);
    backend_note_read(c->txn->backend);
    return c->txn->writes
               ? backend_move(c, key, key.len > 0 ? MDB_SET_RANGE : MDB_FIRST, ret_key, ret_value)
               : reader_seek(&c->path, key, ret_key, ret_value);
}

int backend_next(struct backend_cursor *c, struct kvs_view *ret_key, struct kvs_view *ret_value)
{
    backend_note_read(c->txn->backend);
    return c->txn->writes
               ? backend_move(c, (struct kvs_view){0}, MDB_NEXT_NODUP, ret_key, ret_value)
               : reader_next(&c->path, ret_key, ret_value);
}

int backend_key_before(struct backend_cursor *c,
                       struct kvs_view key,
                       uint64_t n,
                       struct kvs_view *ret_key)
{
    uint8_t beyond[BACKEND_KEY_MAX + 1];

    kvs_assert(!c->txn->writes && n > 0);
    memset(beyond, 0xff, sizeof beyond);
    backend_note_read(c->txn->backend);
    return reader_key_before(&c->path, key.len > 0 ? key : view_make(beyond, sizeof beyond), n,
                             ret_key);
}

int backend_last(struct backend_cursor *c, struct kvs_view *ret_key, struct kvs_view *ret_value)
{
    uint8_t greatest[BACKEND_KEY_MAX];

    kvs_assert(c->txn->writes);
    memset(greatest, 0xff, sizeof greatest);
    return backend_move(c, view_make(greatest, sizeof greatest), MDB_LAST, ret_key, ret_value);
}

int backend_seek_dup(struct backend_cursor *c,
                     struct kvs_view key,
                     struct kvs_view value,
                     struct kvs_view *ret_value)
{
    MDB_val k = backend_val(key);
    MDB_val v = backend_val(value);
    int err;

    if (!c->txn->writes) {
        return reader_get(&c->path, key, value, ret_value);
    }
    if ((err = backend_guard(c->txn, c->table, key, BACKEND_MOVES)) != 0 ||
        (err = backend_translate(c->txn->backend,
                                 call_get(c->txn, c->cursor, &k, &v, MDB_GET_BOTH_RANGE))) != 0) {
        return err;
    }
    *ret_value = backend_view(v);
    return 0;
}

int backend_next_dup(struct backend_cursor *c, struct kvs_view *ret_value)
{
    MDB_val k;
    MDB_val v;
    int rc;

    kvs_assert(c->txn->writes);
    rc = call_get(c->txn, c->cursor, &k, &v, MDB_NEXT_DUP);
    if (rc != 0) {
        return backend_translate(c->txn->backend, rc);
    }
    *ret_value = backend_view(v);
    return 0;
}
