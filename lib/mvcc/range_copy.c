/* Copies of answers, which outlive the view or the arena that they came from. */
#include "mvcc/range.h"

#include <string.h>

int range_copy_kv(struct arena *arena, struct kvs_kv *kv)
{
    int err = arena_copy(arena, kv->key, &kv->key);

    return err != 0 ? err : arena_copy(arena, kv->value, &kv->value);
}

int range_copy_bytes(struct arena *arena, struct kvs_range_resp *resp)
{
    for (size_t i = 0; i < resp->n_kvs; i++) {
        int err = range_copy_kv(arena, &resp->kvs[i]);

        if (err != 0) {
            return err;
        }
    }
    return 0;
}

/* NULL: out of memory. */
static void *copy_array(struct arena *arena, const void *items, size_t n_items, size_t item_bytes)
{
    void *copy = arena_calloc(arena, n_items, item_bytes);

    return copy != NULL && n_items > 0 ? memcpy(copy, items, n_items * item_bytes) : copy;
}

int range_copy_kvs(struct arena *arena, struct kvs_kv **kvs, size_t n_kvs)
{
    *kvs = copy_array(arena, *kvs, n_kvs, sizeof **kvs);
    if (*kvs == NULL) {
        return KVS_E_NOMEM;
    }
    return range_copy_bytes(arena, &(struct kvs_range_resp){.kvs = *kvs, .n_kvs = n_kvs});
}

static int copy_op(struct arena *arena, struct kvs_op_resp *op)
{
    switch (op->type) {
    case KVS_OP_RANGE:
        return range_copy_kvs(arena, &op->u.range.kvs, op->u.range.n_kvs);
    case KVS_OP_PUT:
        return op->u.put.has_prev ? range_copy_kv(arena, &op->u.put.prev_kv) : 0;
    case KVS_OP_DELETE:
        return range_copy_kvs(arena, &op->u.del.prev_kvs, op->u.del.n_prev_kvs);
    case KVS_OP_TXN:
        op->u.txn = copy_array(arena, op->u.txn, 1, sizeof *op->u.txn);
        return op->u.txn != NULL ? range_copy_txn(arena, op->u.txn) : KVS_E_NOMEM;
    case KVS_OP_NONE:
    default:
        return 0;
    }
}

int range_copy_txn(struct arena *arena, struct kvs_txn_resp *resp)
{
    int err = 0;

    resp->responses =
        copy_array(arena, resp->responses, resp->n_responses, sizeof *resp->responses);
    if (resp->responses == NULL) {
        return KVS_E_NOMEM;
    }
    for (size_t i = 0; i < resp->n_responses && err == 0; i++) {
        err = copy_op(arena, &resp->responses[i]);
    }
    return err;
}
