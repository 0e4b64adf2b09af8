/* Inside lib/backend only: the calls of LMDB's writer that read pages. They return LMDB's codes.
 *
 * A checked page can still vanish while LMDB reads it, and LMDB cannot go on without it. Such a
 * call is left in the middle and returns MDB_CORRUPTED. Its transaction may then point into a stack
 * that is gone, so the environment is abandoned: neither of them is ever used or freed. */
#ifndef BACKEND_CALLS_H
#define BACKEND_CALLS_H

#include "backend/backend_int.h"

int call_cursor_open(struct backend_txn *txn, enum backend_table table, MDB_cursor **ret_cursor);
int call_get(
    struct backend_txn *txn, MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op);
int call_put(struct backend_txn *txn,
             MDB_cursor *cursor,
             struct kvs_view key,
             MDB_val *value,
             unsigned flags);
int call_delete(struct backend_txn *txn, MDB_cursor *cursor, unsigned flags);

/* Clears txn->txn if LMDB has taken it. */
int call_commit(struct backend_txn *txn);

/* Leaves the call that this thread is in; returns only if there is none. Async-signal-safe. */
void call_escape(void);

/* For mdb_env_set_assert. */
void call_on_assert(MDB_env *env, const char *message);

#endif
