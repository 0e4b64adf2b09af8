#include "apply/rehearsal.h"

#include "apply/apply_int.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "mvcc/range.h"
#include "mvcc/rehearsal.h"

struct apply_rehearsal {
    struct arena arena; /* of the entry and the prefixes */
    struct apply_entry entry;
    struct kvs_view measured[LIMITS_MAX]; /* after a sweep, in the order of apply_limits_measure */
    size_t n_measured;
    struct mvcc_walks walks;
    bool answers;
    struct arena reply;
    struct kvs_delete_resp del;
    struct kvs_txn_resp txn;
};

/* --- whether an entry needs one --- */

/* Both branches count, since the choice is itself a walk. The codec bounds the depth. */
static int probe_txn(struct mvcc *store,
                     const struct kvs_txn_req *txn,
                     enum kvs_op_type type,
                     struct mvcc_budget *budget)
{
    int err = 0;

    for (size_t i = 0; type == KVS_OP_DELETE && i < txn->n_compares && err == 0; i++) {
        err = mvcc_probe_range(store, txn->compares[i].key, txn->compares[i].range_end, budget);
    }
    for (size_t i = 0; i < txn->n_success + txn->n_failure && err == 0; i++) {
        const struct kvs_op *op =
            i < txn->n_success ? &txn->success[i] : &txn->failure[i - txn->n_success];

        if (op->type == KVS_OP_TXN) {
            err = probe_txn(store, op->u.txn, type, budget);
        } else if (op->type == type && type == KVS_OP_DELETE) {
            err = mvcc_probe_range(store, op->u.del.key, op->u.del.range_end, budget);
        } else if (op->type == type) {
            err = mvcc_probe_range(store, op->u.range.key, op->u.range.range_end, budget);
        }
    }
    return err;
}

static int probe_change(struct mvcc *store, const struct apply_entry *e, struct mvcc_budget *budget)
{
    if (e->kind == APPLY_TXN) {
        return probe_txn(store, &e->u.txn, KVS_OP_DELETE, budget);
    }
    if (e->kind == APPLY_DELETE) {
        return mvcc_probe_range(store, e->u.del.key, e->u.del.range_end, budget);
    }
    if (e->kind == APPLY_LEASE_REVOKE) {
        return mvcc_probe_lease(store, e->u.lease_revoke.id, budget);
    }
    if (e->kind == APPLY_LIMIT && limit_is_measured(&e->u.limit)) {
        return mvcc_probe_prefix(store, e->u.limit.prefix, budget);
    }
    return 0;
}

int apply_probe(struct apply *a,
                const struct apply_input *input,
                const struct apply_entry *entry,
                struct apply_result *ret)
{
    struct mvcc_budget budget = mvcc_probe_budget(a->store);
    int err;

    if (budget.left == 0) {
        return 0;
    }
    err = probe_change(a->store, entry, &budget);
    ret->change_is_costly = err == KVS_E_AGAIN;
    if (err == 0 && entry->kind == APPLY_TXN && input->reply != NULL) {
        err = probe_txn(a->store, &entry->u.txn, KVS_OP_RANGE, &budget);
    }
    return err;
}

/* --- the rehearsal --- */

int apply_rehearsal_new(const struct apply *a,
                        struct kvs_view entry,
                        const struct arena *reply,
                        struct apply_rehearsal **ret_rehearsal)
{
    struct apply_rehearsal *r = kvs_calloc(1, sizeof *r);
    int err;

    if (r == NULL) {
        return KVS_E_NOMEM;
    }
    r->answers = reply != NULL;
    arena_init(&r->reply, reply != NULL ? reply->max_bytes : 0);
    err = arena_copy(&r->arena, entry, &entry);
    if (err == 0) {
        err = apply_decode(entry, &r->arena, &r->entry);
    }
    for (size_t i = 0; i < a->limits.n_items && err == 0; i++) {
        const struct kvs_limit *limit = &a->limits.items[i].is;

        if (limit_is_measured(limit)) {
            err = arena_copy(&r->arena, limit->prefix, &r->measured[r->n_measured++]);
        }
    }
    if (err != 0) {
        apply_rehearsal_free(r);
        return err;
    }
    *ret_rehearsal = r;
    return 0;
}

void apply_rehearsal_free(struct apply_rehearsal *r)
{
    if (r != NULL) {
        arena_fini(&r->arena);
        arena_fini(&r->walks.arena);
        arena_fini(&r->reply);
        kvs_free(r);
    }
}

/* If a lease is missing, the real entry is refused, and takes no more than the comparisons. */
static bool any_lease_exists(void *ctx, kvs_lease_id id)
{
    (void)ctx;
    (void)id;
    return true;
}

static int rehearse_change(struct apply_rehearsal *r, struct mvcc *store)
{
    static const struct mvcc_leases leases = {.exists = any_lease_exists};
    const struct apply_entry *e = &r->entry;
    bool swept;
    int err;

    if (e->kind == APPLY_LEASE_REVOKE) {
        return e->u.lease_revoke.id != 0 ? mvcc_txn_sweep_lease(store, e->u.lease_revoke.id, &swept)
                                         : 0;
    }
    if (e->kind == APPLY_DELETE) {
        err = mvcc_delete_check(&e->u.del);
        return err != 0 ? err
                        : mvcc_txn_delete(store, &e->u.del, &r->reply, r->answers ? &r->del : NULL);
    }
    kvs_assert(e->kind == APPLY_TXN);
    err = mvcc_txn_check(&e->u.txn, APPLY_TXN_OPS_MAX);
    return err != 0 ? err
                    : mvcc_txn_execute(store, &e->u.txn, &leases, &r->reply,
                                       r->answers ? &r->txn : NULL);
}

static int rehearse(struct apply_rehearsal *r, struct mvcc *store)
{
    struct mvcc_commit commit;
    int64_t keys;
    int64_t bytes;
    int err;

    if (r->entry.kind == APPLY_LIMIT) {
        return mvcc_measure(store, r->entry.u.limit.prefix, &keys, &bytes);
    }
    mvcc_txn_begin(store, 1, 1);
    err = rehearse_change(r, store);
    mvcc_txn_end(store, &commit);
    for (size_t i = 0; commit.swept && i < r->n_measured && err == 0; i++) {
        err = mvcc_measure(store, r->measured[i], &keys, &bytes);
    }
    return apply_is_result(err) ? 0 : err;
}

int apply_rehearsal_run(struct apply_rehearsal *r, const struct mvcc_read *read)
{
    struct mvcc *store;
    int err = mvcc_stand_in_open(read, &r->walks, &store);

    if (err == 0) {
        err = rehearse(r, store);
        mvcc_stand_in_close(store);
    }
    return err;
}

const struct mvcc_walks *apply_rehearsal_walks(const struct apply_rehearsal *r)
{
    return r != NULL ? &r->walks : NULL;
}

int apply_rehearsal_answer(const struct apply_rehearsal *r,
                           struct arena *reply,
                           struct apply_result *result)
{
    const struct kvs_header header = result->u.txn.header; /* every answer begins with it */
    int err = 0;

    kvs_assert(r->answers);
    if (result->status != 0) {
        return 0;
    }
    if (r->reply.was_full) {
        return KVS_E_NOMEM;
    }
    if (r->entry.kind == APPLY_DELETE) {
        result->u.del = r->del;
        err = range_copy_kvs(reply, &result->u.del.prev_kvs, r->del.n_prev_kvs);
    } else if (r->entry.kind == APPLY_TXN) {
        result->u.txn = r->txn;
        err = range_copy_txn(reply, &result->u.txn);
    }
    result->u.txn.header = header;
    return err;
}
