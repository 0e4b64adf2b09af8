#include "backend/calls.h"

#include <setjmp.h>
#include <signal.h>

static _Thread_local sigjmp_buf *volatile way_out;

bool backend_is_inside(void)
{
    return way_out != NULL;
}

void call_escape(void)
{
    if (way_out != NULL) {
        siglongjmp(*way_out, 1);
    }
}

void call_on_assert(MDB_env *env, const char *message)
{
    (void)env;
    (void)message;
    call_escape();
}

static int abandon(struct backend *b)
{
    sigset_t bus;

    way_out = NULL;
    /* Saving the mask in sigsetjmp would cost every call a system call. */
    (void)sigemptyset(&bus);
    (void)sigaddset(&bus, SIGBUS);
    (void)pthread_sigmask(SIG_UNBLOCK, &bus, NULL);
    b->is_abandoned = true;
    return MDB_CORRUPTED;
}

/* After damage, the map may have zeros in the place of a page that was checked. */
#define RETURN_CALL(b, call)                                                                       \
    do {                                                                                           \
        sigjmp_buf here;                                                                           \
        int rc;                                                                                    \
                                                                                                   \
        if ((b)->is_abandoned || (b)->failure == KVS_E_DAMAGED) {                                  \
            return MDB_CORRUPTED;                                                                  \
        }                                                                                          \
        if (sigsetjmp(here, 0) != 0) {                                                             \
            return abandon(b);                                                                     \
        }                                                                                          \
        way_out = &here;                                                                           \
        rc = (call);                                                                               \
        way_out = NULL;                                                                            \
        return rc;                                                                                 \
    } while (0)

int call_cursor_open(struct backend_txn *txn, enum backend_table table, MDB_cursor **ret_cursor)
{
    RETURN_CALL(txn->backend, mdb_cursor_open(txn->txn, txn->backend->tables[table], ret_cursor));
}

int call_get(
    struct backend_txn *txn, MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op)
{
    RETURN_CALL(txn->backend, mdb_cursor_get(cursor, key, value, op));
}

int call_put(struct backend_txn *txn,
             MDB_cursor *cursor,
             struct kvs_view key,
             MDB_val *value,
             unsigned flags)
{
    MDB_val k = backend_val(key);

    RETURN_CALL(txn->backend, mdb_cursor_put(cursor, &k, value, flags));
}

int call_delete(struct backend_txn *txn, MDB_cursor *cursor, unsigned flags)
{
    RETURN_CALL(txn->backend, mdb_cursor_del(cursor, flags));
}

static int commit(struct backend_txn *txn)
{
    int rc = mdb_txn_commit(txn->txn);

    txn->txn = NULL;
    return rc;
}

int call_commit(struct backend_txn *txn)
{
    RETURN_CALL(txn->backend, commit(txn));
}
