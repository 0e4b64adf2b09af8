/* Transactions of the flat API. A fenced one is nested in another that tests the lock's key, so
 * that neither of its branches runs without the lock. */
#include "base/alloc.h"
#include "base/view.h"
#include "client/flat_int.h"

struct kvs_db_txn {
    struct kvs_txn_builder *steps;
    struct kvs_txn_builder *fences;
    bool in_else;
    int err;
};

struct txn_call {
    struct kvs_call call;
    bool is_fenced;
};

void kvs_db_txn_free(struct kvs_db_txn *txn)
{
    if (txn != NULL) {
        kvs_txn_builder_free(txn->steps);
        kvs_txn_builder_free(txn->fences);
        kvs_free(txn);
    }
}

struct kvs_db_txn *kvs_db_txn_new(void)
{
    struct kvs_db_txn *txn = kvs_calloc(1, sizeof *txn);

    if (txn != NULL && ((txn->steps = kvs_txn_builder_new()) == NULL ||
                        (txn->fences = kvs_txn_builder_new()) == NULL)) {
        kvs_db_txn_free(txn);
        return NULL;
    }
    return txn;
}

static void txn_add_test(struct kvs_db_txn *txn, const struct kvs_compare *test)
{
    if (txn == NULL) {
        return;
    }
    if (test->target < 0 || test->result < KVS_EQUAL || test->result > KVS_NOT_EQUAL) {
        txn->err = KVS_E_INVALID;
    }
    kvs_txn_builder_if(txn->steps, test);
}

_Static_assert(KVS_EQUAL == (int)KVS_COMPARE_EQUAL && KVS_GREATER == (int)KVS_COMPARE_GREATER &&
                   KVS_LESS == (int)KVS_COMPARE_LESS && KVS_NOT_EQUAL == (int)KVS_COMPARE_NOT_EQUAL,
               "relations are passed on as they are");

void kvs_db_txn_if_value(struct kvs_db_txn *txn,
                         const void *key,
                         size_t key_len,
                         int relation,
                         const void *value,
                         size_t value_len)
{
    const struct kvs_compare test = {.result = relation,
                                     .target = KVS_COMPARE_VALUE,
                                     .key = {key, key_len},
                                     .value = {value, value_len}};

    txn_add_test(txn, &test);
}

static int txn_target(int field)
{
    switch (field) {
    case KVS_FIELD_CREATE_REVISION:
        return KVS_COMPARE_CREATE;
    case KVS_FIELD_MOD_REVISION:
        return KVS_COMPARE_MOD;
    case KVS_FIELD_VERSION:
        return KVS_COMPARE_VERSION;
    case KVS_FIELD_LEASE:
        return KVS_COMPARE_LEASE;
    default:
        return -1;
    }
}

void kvs_db_txn_if_int(struct kvs_db_txn *txn,
                       const void *key,
                       size_t key_len,
                       int field,
                       int relation,
                       int64_t number)
{
    const struct kvs_compare test = {
        .result = relation, .target = txn_target(field), .key = {key, key_len}, .number = number};

    txn_add_test(txn, &test);
}

void kvs_db_txn_fence(struct kvs_db_txn *txn, const void *key, size_t key_len, int64_t revision)
{
    const struct kvs_compare held = {
        .target = KVS_COMPARE_CREATE, .key = {key, key_len}, .number = revision};

    if (txn != NULL) {
        txn->err = revision > 0 ? txn->err : KVS_E_INVALID; /* 0 would hold if there is no key */
        kvs_txn_builder_if(txn->fences, &held);
    }
}

void kvs_db_txn_else(struct kvs_db_txn *txn)
{
    if (txn != NULL) {
        txn->in_else = true;
    }
}

/* `key` and `end` are in `op`. */
static void
txn_add(struct kvs_db_txn *txn, struct kvs_op *op, struct kvs_view *key, struct kvs_view *end)
{
    void *memory = NULL;

    if (txn == NULL) {
        return;
    }
    if (end != NULL && flat_range(key, end, &memory) != 0) {
        txn->err = KVS_E_NOMEM;
        return;
    }
    (txn->in_else ? kvs_txn_builder_else : kvs_txn_builder_then)(txn->steps, op);
    kvs_free(memory);
}

void kvs_db_txn_range(struct kvs_db_txn *txn,
                      const void *key,
                      size_t key_len,
                      const void *end,
                      size_t end_len,
                      int64_t limit)
{
    struct kvs_op op = {
        KVS_OP_RANGE,
        .u.range = {.key = {key, key_len}, .range_end = {end, end_len}, .limit = limit}};

    txn_add(txn, &op, &op.u.range.key, &op.u.range.range_end);
}

void kvs_db_txn_put(struct kvs_db_txn *txn,
                    const void *key,
                    size_t key_len,
                    const void *value,
                    size_t value_len,
                    int64_t lease)
{
    struct kvs_op op = {
        KVS_OP_PUT, .u.put = {.key = {key, key_len}, .value = {value, value_len}, .lease = lease}};

    txn_add(txn, &op, NULL, NULL);
}

void kvs_db_txn_delete(
    struct kvs_db_txn *txn, const void *key, size_t key_len, const void *end, size_t end_len)
{
    struct kvs_op op = {KVS_OP_DELETE,
                        .u.del = {.key = {key, key_len}, .range_end = {end, end_len}}};

    txn_add(txn, &op, &op.u.del.key, &op.u.del.range_end);
}

/* `whole` is the response that `steps` is a part of. */
static void txn_push_results(struct kvs_call *call,
                             const struct kvs_txn_resp *whole,
                             const struct kvs_txn_resp *steps)
{
    for (size_t i = 0; i < steps->n_responses; i++) {
        const struct kvs_op_resp *step = &steps->responses[i];
        struct flat_batch batch = {.n_rows = 1, .type = KVS_TYPE_RESULT, .header = whole->header};

        if (step->type == KVS_OP_RANGE || step->type == KVS_OP_DELETE) {
            batch.count = step->type == KVS_OP_RANGE ? step->u.range.count : step->u.del.deleted;
        }
        flat_push(call, &batch);
        if (step->type == KVS_OP_RANGE && step->u.range.n_kvs > 0) {
            flat_push(call, &(struct flat_batch){.resp = whole,
                                                 .kvs = step->u.range.kvs,
                                                 .n_rows = step->u.range.n_kvs,
                                                 .header = whole->header});
        }
    }
    call->last.header = whole->header;
    flat_end(call, steps->succeeded ? KVS_DONE : KVS_CONFLICT, NULL);
}

static void txn_done_cb(void *ctx, const struct kvs_error *error, const struct kvs_txn_resp *resp)
{
    struct txn_call *t = ctx;

    if (error->code != 0) {
        flat_end(&t->call, error->code, error->msg);
    } else if (!t->is_fenced) {
        txn_push_results(&t->call, resp, resp);
    } else if (!resp->succeeded) {
        flat_end(&t->call, KVS_E_LEASE_NOT_FOUND, "the lock is lost, so nothing was written");
    } else if (resp->n_responses != 1 || resp->responses[0].type != KVS_OP_TXN) {
        flat_end(&t->call, KVS_E_MALFORMED, NULL);
    } else {
        txn_push_results(&t->call, resp, resp->responses[0].u.txn);
    }
    flat_unref(&t->call);
}

static int txn_start(struct txn_call *t, struct kvs_db_txn *txn)
{
    const struct kvs_txn_req *steps = kvs_txn_builder_req(txn->steps);
    const struct kvs_txn_req *fences = kvs_txn_builder_req(txn->fences);
    struct kvs_txn_req inner;
    struct kvs_txn_req outer;
    struct kvs_op nested = {KVS_OP_TXN, .u.txn = &inner};

    if (txn->err != 0 || steps == NULL || fences == NULL) {
        return txn->err != 0 ? txn->err : KVS_E_NOMEM;
    }
    inner = *steps;
    outer = *fences;
    outer.success = &nested;
    outer.n_success = 1;
    t->is_fenced = outer.n_compares > 0;
    return kvs_txn(t->call.db->client, t->is_fenced ? &outer : &inner, NULL, txn_done_cb, t);
}

struct kvs_call *kvs_db_commit(struct kvs_db *db, struct kvs_db_txn *txn)
{
    struct kvs_call *call = txn != NULL ? flat_call_new(db, sizeof(struct txn_call)) : NULL;

    if (txn != NULL && flat_begin(call)) {
        flat_begun(call, txn_start(container_of(call, struct txn_call, call), txn));
    }
    return call;
}
